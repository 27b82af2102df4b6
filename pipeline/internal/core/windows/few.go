package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file lets a group state keep its records as they are while they are few. A group state holds the records of one
// group in one pane (a stretch of event time) of one partition. Accumulators take several times the memory of a few
// records, and making, merging and clearing them costs more than adding a few values.
//
// The records are folded when the window closes, or when there are too many. For example, a state that has kept 14 records
// and gets 5 more takes a set of accumulators. It folds the 14 into them, and the caller then folds the 5.
//
// Whether a state has few records depends on its records alone, and not on how they were cut into batches. So reading
// them again after a restart gives the same bits.
//
// An input is a column of values that are aggregated, and a width is a number of inputs. A state has its records in
// few for as long as folded, its set of accumulators, is nil. The store counts such states in fewStates and their
// records in fewRecordCount, to estimate its memory. Its fewLimit is the result of fewLimitOf.

const (
	// maxFewRecords is the most records that a group state keeps as they are.
	maxFewRecords = 16
	// initialFewRecords is the number of records for which a new group state has memory.
	initialFewRecords = 3
)

// fewLimitOf returns how many records a group state of a plan keeps as they are. That is 0 in three cases:
//
//   - An input is counted as texts, as for count_distinct. A kept record has only numbers, and the texts would have to
//     be copied out of their batch.
//   - An input has a value for each element of an array, and a kept record has one value for each input.
//   - The plan has exact quantiles, which keep every value anyway, and count it against max_samples.
func fewLimitOf(plan planner.Opened) int {
	// Samples is the accumulator of exact quantiles. plan.Kinds lists the accumulators that each field has for the
	// spec's operations, and in.Kinds those of one of the plan's own inputs, such as the argument of an aggregate.
	if slices.Contains(plan.Kinds, functions.Samples) {
		return 0
	}
	for _, in := range plan.Inputs {
		if in.Text || in.Spread || slices.Contains(in.Kinds, functions.Samples) {
			return 0
		}
	}
	return maxFewRecords
}

// getRecords returns empty memory for the first records of a group state. If it has to allocate some, that is for records
// with width inputs. Memory from the free list is adjusted to the width when the first record is added.
func (s *Store) getRecords(width int) fewRecords {
	if len(s.freeRecords) == 0 {
		// One allocation serves at least largestSlab (64) group states.
		s.freeRecords = append(s.freeRecords, makeFewRecords(largestSlab, initialFewRecords, width)...)
	}
	records := s.freeRecords[len(s.freeRecords)-1]
	s.freeRecords = s.freeRecords[:len(s.freeRecords)-1]
	return records
}

// putRecords takes the memory for few records away from a group state that has accumulators now. It goes to the free list
// unless that is full. Wide records count as several there, by the store's weight.
func (s *Store) putRecords(gs *groupState) {
	gs.few.reset()
	if len(s.freeRecords)*s.weight < maxFreeStates {
		s.freeRecords = append(s.freeRecords, gs.few)
	}
	gs.few = fewRecords{}
}

// tryKeepFew adds the rows at the positions [from, to) of a selection to a group state as they are, and reports whether
// it could. It cannot if the records would no longer be few, or if a row has a string, which would have to be copied.
//
// If it returns false, the state has accumulators, and the caller has to fold the rows. In both cases, the caller has to
// add the rows to gs.count. prog has evaluated the batch b.
func (s *Store) tryKeepFew(gs *groupState, prog *program, b *stream.Batch, rows Selection, from, to int) bool {
	if gs.folded != nil {
		return false
	}
	staysFew := int(gs.count)+to-from <= s.fewLimit
	// anyString says whether the batch has a string at all, which saves looking through the rows.
	if !staysFew || prog.anyString && prog.hasString(rows, from, to) {
		s.foldFew(gs, prog)
		return false
	}
	gs.few.add(prog, b, rows, from, to)
	s.fewRecordCount += to - from
	return true
}

// foldFew gives a group state accumulators, and folds the records that it has kept into them. prog is the program of the
// state's source. The accumulators cover both the inputs of these records and those of the last batch.
func (s *Store) foldFew(gs *groupState, prog *program) {
	set := s.getSet(prog.sourceIndex, max(gs.few.width, prog.width))
	if gs.count > 0 {
		s.gathered.load(gs.few.width, []share{{source: prog.sourceIndex, state: gs}})
		for input := range gs.few.width {
			s.gathered.fold(&set.inputs[input], input, s.plan)
		}
	}
	s.fewRecordCount -= int(gs.count)
	s.useSet(gs, set)
}

// useSet gives a group state a set of accumulators in place of its few records.
func (s *Store) useSet(gs *groupState, set *accumulatorSet) {
	s.fewStates--
	gs.folded = set
	if s.fewLimit > 0 { // otherwise the state was never given memory for records
		s.putRecords(gs)
	}
}
