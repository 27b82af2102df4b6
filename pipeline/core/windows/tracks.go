package windows

import (
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file has the helpers for tracks. A track is the accumulator of a function of series, such as increase, and keeps
// the samples of one counter or gauge. It can drop the samples that no result depends on. So what it counts against
// max_samples does not follow from the number of values that it was given.
//
// A sample of a counter can have a mark, which says two more things: whether the condition of increase_if holds at it,
// and the start time at which the counter was 0, as OTLP reports it. Each comes from an input of its own. An input is a
// column of values that are aggregated.

// appendSamples appends the samples that a group state has for the track that t describes, with their marks. A state
// that keeps its few records as they are has no tracks, so the samples are then taken from these records.
func (f *follower) appendSamples(dst *functions.Sequence, t *trackedInput, gs *groupState) {
	if gs.isFolded() {
		dst.AppendTrack(f.tables.folded(gs).inputs[t.input].accumulators[t.slot])
		return
	}
	few := f.tables.few(gs)
	// remaining begins with the present record: a value for each input, followed by the bits of its event time.
	for remaining := few.rows; len(remaining) > 0; remaining = remaining[few.stride:] {
		// The record is presented as row 0 of functions.Rows, so that its mark follows the same rules as in a track.
		// conditionInput and startsInput are the numbers of these inputs, or Absent if the track has none.
		var row functions.Rows
		if t.conditionInput != planner.Absent {
			row.Y = remaining[t.conditionInput:]
		}
		if t.startsInput != planner.Absent {
			row.Starts = remaining[t.startsInput:]
		}
		if v := remaining[t.input]; !missing(v) {
			eventTime := int64(math.Float64bits(remaining[few.width]))
			dst.Append(functions.Point{Time: eventTime, Value: v}, row.Mark(0))
		}
	}
}

// findStarts fills prog.starts, and the input with the start times, for the batch that is being evaluated. It does
// nothing if the source has no start times.
func (prog *program) findStarts() {
	slots := prog.source.Starts // the indexes of columns in prog.In
	if slots == nil {
		return
	}
	prog.starts = prog.starts[:0]
	for row, monotonic := range prog.In.Numbers[slots.Monotonic] {
		start := nan
		if slots.Time != planner.Absent {
			start = prog.In.Numbers[slots.Time][row]
		}
		isDelta := string(prog.In.Texts[slots.Temporality][row]) == "delta"
		prog.starts = append(prog.starts, startOfMark(start, monotonic, isDelta))
	}
	prog.numbers[prog.plan.Starts] = prog.starts // as an input, they stay with records that are kept as they are
}

// startOfMark returns the functions.Mark.Start of an OTLP point, which also says what kind of sum the point belongs to.
func startOfMark(start, monotonic float64, isDelta bool) float64 {
	switch {
	case missing(monotonic): // the point is of a gauge, whose start time means nothing
		return nan
	case isDelta && -start < functions.NotMonotonic:
		return -start
	case isDelta:
		return functions.DeltaPoint
	case monotonic == 0:
		return functions.NotMonotonic
	case start > 0:
		return start
	}
	return nan
}

// presentStarts returns the entries of starts whose entry in values is not missing. It returns nil if starts is nil.
// The result is valid until the next call.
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

// someKept returns how many values the tracks and lists of an input count against max_samples. The loop is in a function
// of its own, so that this one is inlined, and an input without them costs no call.
func (in *inputState) someKept() int64 {
	if !in.keepsSome {
		return 0
	}
	return in.countKept()
}

func (in *inputState) countKept() (n int64) {
	for _, a := range in.accumulators {
		if keeper, ok := a.(interface{ Kept() int64 }); ok {
			n += keeper.Kept()
		}
	}
	return n
}
