package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file gives counters and held values their samples from before the first window.
//
// A live pipeline hands the last sample of each series from one window to the next. That is the series state, or carry,
// and plan.Carries says whether a plan has one. A backfill has to rebuild it. So it also computes the windows of a
// lead-in before its first window, and does not write them. The lead-in is as long as max_gap, the time for which a
// sample holds, or longer if a counter needs that (lookback.go).
//
// For example, hours are requested from 12:00, and max_gap is 90 minutes. The lead-in then begins at 10:30, which is
// rounded down to 10:00. The hours that end at 11:00 and 12:00 are only computed, and the one that ends at 13:00 is the
// first to be written.
//
// A windowRange writes the windows that end after its writeAfter, and needs the records from its startTime on. Times
// are nanoseconds since the epoch, and durations are nanoseconds.

// maxLeadIn bounds how long before its windows a backfill begins, so that times do not overflow. It is about 36 years.
const maxLeadIn = farthestTime / 4

// minLeadIn returns the duration of the usual lead-in: how long before a window a record can be, and still give the
// window a value. It is 0 for a plan without a carry.
func minLeadIn(plan *planner.Plan) int64 {
	if !plan.Carries {
		return 0
	}
	return min(plan.MaxGap, maxLeadIn)
}

// addLeadIn sets w.computeAfter, the time after which the computed windows end. If the plan has a carry, it first moves
// the start of the range back by the duration leadIn. The windows that are written stay the same.
func (w *windowRange) addLeadIn(plan *planner.Plan, leadIn int64) {
	if !plan.Carries {
		w.computeAfter = w.writeAfter
		return
	}
	w.startTime = plan.Pane(w.startTime - leadIn) // Pane rounds down to a boundary of windows.
	w.computeAfter = plan.EndOfLastStartedBefore(w.startTime)
}

// shortenLeadIn leaves out the windows of the lead-in that begin before a time.
func (w *windowRange) shortenLeadIn(plan *planner.Plan, from int64) {
	w.startTime = max(w.startTime, from)
	w.computeAfter = plan.EndOfLastStartedBefore(w.startTime)
}

// incompleteWithLeadIn returns the end of the last window that may lack a record of its own or a sample of its lead-in.
// incompleteThrough is the end of the last window that may lack a record of its own. None means in both cases that
// there is no such window.
//
// With the hours above and an incompleteThrough of 09:00, the result is 11:00: the hour from 10:00 may need a sample
// from 08:30, whereas the hour from 11:00 needs none before 09:30.
func incompleteWithLeadIn(plan *planner.Plan, incompleteThrough int64) int64 {
	if incompleteThrough == stream.None || !plan.Carries {
		return incompleteThrough
	}
	firstCompleteStart := plan.EarliestOpenStart(incompleteThrough)
	return plan.EndOfLastStartedBefore(firstCompleteStart + minLeadIn(plan))
}

// isLeadIn reports whether a result belongs to the lead-in, and so is computed but not written. Each shard, or set of
// partitions that are aggregated together, has its own lead-in, and anyRange looks at that of the result's shard.
func (c *coverage) isLeadIn(r *stream.Result) bool {
	if !c.plan.Carries {
		return false
	}
	return c.anyRange(r, func(w *windowRange) bool { return r.End <= w.writeAfter })
}
