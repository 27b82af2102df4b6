package backfill

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file gives counters and held values their samples from before the first window. A backfill also
// computes the windows of the max_gap before it, or more (lookback.go), and does not write them.

// maxLeadIn bounds how long before its windows a backfill begins, so that times do not overflow.
const maxLeadIn = farthestTime / 4

// minLeadIn is how long before a window a record can be, and still give it a value.
func minLeadIn(plan planner.Opened) int64 {
	if !plan.Carries {
		return 0
	}
	return min(plan.MaxGap, maxLeadIn)
}

// addLeadIn widens a span by the windows that are only computed.
func (s *windowRange) addLeadIn(plan planner.Opened, lead int64) {
	if s.computeAfter = s.writeAfter; plan.Carries {
		s.startTime = plan.Pane(s.startTime - lead)
		s.computeAfter = plan.Lacking(s.startTime)
	}
}

// incompleteWithLeadIn returns the end of the last window that may lack a sample from before it, if windows up
// to lacking may lack their own.
func incompleteWithLeadIn(plan planner.Opened, lacking int64) int64 {
	if lacking == stream.None || !plan.Carries {
		return lacking
	}
	return plan.Lacking(plan.Undecided(lacking) + minLeadIn(plan))
}

// isLeadIn reports whether a result is only computed.
func (j *Job) isLeadIn(r *stream.Result) bool {
	return planner.Open(j.Plan).Carries && r.End <= j.writeAfterBySink[r.Sink]
}

// hashOfValues is a hash of a result's numbers, in any order. With a carry, a late record changes the window
// after its own, whose count stays the same.
func hashOfValues(r *stream.Result) (sum uint32) {
	for _, values := range append([][]float64{r.Aggregates}, r.Fields...) {
		for _, v := range values {
			if !math.IsNaN(v) {
				bits := math.Float64bits(v)
				sum += uint32((bits ^ bits>>32) * 0x9E3779B97F4A7C15 >> 32)
			}
		}
	}
	return sum
}

// warnOfCarry says what a backfill cannot repair.
func (j *Job) warnOfCarry() {
	if len(planner.Open(j.Plan).CarriedFunctions()) > 0 && j.request.Mode != Elsewhere {
		j.Log.Warn("if the live pipeline has missed the last samples of a counter in these windows, its next result has their growth too: " +
			"so that the windows add up, backfill up to the end of that result" + j.overwriteHint())
	}
}
