package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes the open panes of a partition to a snapshot, and restore.go reads them. A pane is a stretch of event
// time, and has a group state for each group. A group state either keeps its few records as they are, or has folded
// them into accumulators. Few records are stored as records, because folding them earlier than usual would change the
// bits of results.
//
// An input is a column of values that are aggregated. The plan's own inputs, such as the arguments of aggregates, come
// first. They are followed by the fields that have joined at run time, in the order in which the writing process met
// them. Its layout is stored too, and says which fields these are (see planner.Layout.Stored).
//
// The format is released, so later releases have to go on reading it:
//
//	snapshot   for each own input, whether it has had a number and whether a string; the number of panes; the panes
//	pane       its start, the first offset that it needs, the number of states, the states
//	state      the id of its group, its number of records, its number of inputs, whether it is folded;
//	           then each input if it is folded, and otherwise each record; then its arrays (storedarrays.go)
//	input      its number of values; the time and the value of the first one, if there are some but fewer than
//	           the spec's StoredMinSample; its accumulators. A joined field without values has only the number.
//	record     a value for each input, and its event time

// Starts returns the event times at which the open panes begin, in ascending order. The header of a snapshot lists
// them, because workers with other time zone data may place the panes differently.
func (p *Panes) Starts() []int64 {
	starts := make([]int64, len(p.open))
	for i, pn := range p.open {
		starts[i] = pn.start
	}
	return starts
}

// sizer is an accumulator that can estimate its size in a snapshot, in bytes.
type sizer interface{ EncodedSize() int }

// EncodedSize estimates how many bytes Encode writes for a partition. Reserving them at once saves copying a large
// snapshot many times while it grows. The estimate is too low with exact quantiles or long group ids, and too high
// with accumulators that only count.
func (s *Store) EncodedSize(p *Panes) int {
	const perState = 16
	size := 0
	for _, pn := range p.open {
		for i := range pn.states {
			gs := &pn.states[i]
			size += perState + s.encodedSizeOfArrays(gs)
			set := s.tables.folded(gs)
			if set == nil {
				size += 8 * len(s.tables.few(gs).rows)
				continue
			}
			for input := range set.inputs {
				size += s.encodedSizeOfInput(&set.inputs[input], input)
			}
		}
	}
	return size
}

// encodedSizeOfInput estimates how many bytes encodeInput writes.
func (s *Store) encodedSizeOfInput(in *inputState, input int) int {
	const perAccumulator = 16
	if s.storesOnlyCount(in, input) {
		return 1
	}
	size := perAccumulator * len(in.accumulators)
	for _, a := range in.accumulators {
		if sized, ok := a.(sizer); ok {
			size += sized.EncodedSize()
		}
	}
	return size
}

// Encode writes the open panes of a partition. fields lists the fields that its batches have had.
func (s *Store) Encode(w *state.Writer, p *Panes, fields []stream.Field) {
	// Only the inputs of these fields are written, with those that hold their rests (what a float64 loses of large
	// integers). plan.Rests is the number of such an input, or 0 if there is none. A state whose memory was used before
	// can have more inputs, but they have no values.
	maxWidth := len(s.plan.Inputs)
	for _, field := range fields {
		if field.Elements == stream.NoElements {
			maxWidth = max(maxWidth, field.Input+1, s.plan.Rests(field.Input)+1)
		}
	}

	for _, m := range s.programs[p.Source].mixed { // it has an entry for each own input
		w.Bool(m.hadNumber)
		w.Bool(m.hadString)
	}
	w.Count(len(p.open))
	for _, pn := range p.open {
		w.Int(pn.start)
		w.Int(pn.neededOffset)
		w.Count(len(pn.states))
		for i := range pn.states {
			gs := &pn.states[i]
			s.encodeState(w, gs, min(s.tables.width(gs), maxWidth))
			if s.plan.Sources[p.Source].HasArrays() {
				s.encodeArrays(w, gs)
			}
		}
	}
}

// encodeState writes a group state with its first width inputs.
func (s *Store) encodeState(w *state.Writer, gs *groupState, width int) {
	w.StringOf(s.tables.groups.id(gs.group)) // "" if the spec has neither group_by nor series
	w.Int(s.tables.count(gs))
	w.Uint(uint64(width))
	w.Bool(gs.isFolded())
	if folded := s.tables.folded(gs); folded != nil {
		for input := range width {
			s.encodeInput(w, &folded.inputs[input], input)
		}
		return
	}
	few := s.tables.few(gs)
	for record := range slices.Chunk(few.rows, few.stride) {
		for _, v := range record[:width] {
			w.Float(v)
		}
		eventTime := int64(math.Float64bits(record[few.width])) // A plan with snapshots keeps times (see needsTimes).
		w.Int(eventTime)
	}
}

// storesOnlyCount reports whether an input is a joined field without values, whose accumulators are not written. The
// plan's own inputs always store their accumulators, because these can hold strings, which are not counted.
func (s *Store) storesOnlyCount(in *inputState, input int) bool {
	isJoinedField := input >= len(s.plan.Inputs)
	return isJoinedField && in.count == 0
}

// encodeInput writes the state in, which belongs to the input with the given number.
func (s *Store) encodeInput(w *state.Writer, in *inputState, input int) {
	w.Int(in.count)
	if s.storesOnlyCount(in, input) {
		return
	}
	// Some operations give the first value for a window with too few values.
	if in.count > 0 && in.count < int64(s.plan.Spec.StoredMinSample()) {
		w.Int(in.firstTime)
		w.Float(in.firstValue)
	}
	for _, a := range in.accumulators {
		functions.Encode(a, w)
	}
}
