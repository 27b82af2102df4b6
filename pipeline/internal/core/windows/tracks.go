package windows

import (
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file has what group states do for the accumulators of series. These drop samples, so what they
// count against max_samples does not follow from the number of values.

// appendSamples appends the samples of one of the tracked, as its track has them or would have.
func (c *groupState) appendSamples(to *functions.Sequence, t *trackedInput) {
	if c.folded != nil {
		to.AppendTrack(c.folded.inputs[t.input].accumulators[t.slot])
		return
	}
	for rows := c.few.rows; len(rows) > 0; rows = rows[c.few.stride():] {
		var one functions.Rows
		if t.condition != planner.Absent {
			one.Y = rows[t.condition:]
		}
		if t.starts != planner.Absent {
			one.Starts = rows[t.starts:]
		}
		if v := rows[t.input]; !missing(v) {
			to.Append(functions.Point{Time: int64(math.Float64bits(rows[c.few.width])), Value: v}, one.Mark(0))
		}
	}
}

// findStarts fills the input with the start times of counters, if the source has any.
func (r *program) findStarts() {
	slots := r.source.Starts
	if slots == nil {
		return
	}
	r.starts = append(r.starts[:0], r.In.Numbers[slots.Time]...)
	for i, monotonic := range r.In.Numbers[slots.Monotonic] {
		if missing(monotonic) {
			r.starts[i] = nan
		}
	}
	r.numbers[r.plan.Starts] = r.starts
}

// presentStarts returns the start times of the values that are not missing, or nil if there are no start times.
func (f *foldBuffer) presentStarts(starts, values []float64) []float64 {
	if starts == nil {
		return nil
	}
	f.presentStartsBuf = f.presentStartsBuf[:0]
	for i, v := range values {
		if !missing(v) {
			f.presentStartsBuf = append(f.presentStartsBuf, starts[i])
		}
	}
	return f.presentStartsBuf
}

// trackValues is how many values the tracks of a state count against max_samples.
func (s *inputState) trackValues() int64 {
	if !s.hasTrack { // this much is inlined
		return 0
	}
	return s.countTrackValues()
}

func (s *inputState) countTrackValues() (n int64) {
	for _, a := range s.accumulators {
		if t, ok := a.(functions.Track); ok {
			n += t.Kept()
		}
	}
	return n
}
