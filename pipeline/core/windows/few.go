package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lets a group state keep its records as they are while they are few. A group state holds the records of one
// group in one pane (a stretch of event time) of one partition. Accumulators take several times the memory of a few
// records, and making, merging and clearing them costs more than adding a few values.
//
// The records are folded when the window closes, or when there are too many. For example, a state that has kept 14 records
// and gets 5 more takes a set of accumulators. It folds the 14 into them, and the caller then folds the 5.
//
// Whether a state has few records depends on its records alone, and not on how they were cut into batches. So reading
// them again after a restart gives the same bits. Plans with exact quantiles have their own rules, in fewquantiles.go.
//
// An input is a column of values that are aggregated, and a width is a number of inputs. A state has its records in
// a block (see blocks.go) until it gets a set of accumulators. The store counts such states in fewStates and their
// records in fewRecordCount, to estimate its memory. Its fewLimit is the result of fewLimitOf.

// maxFewRecords is the most records that a group state keeps as they are, unless the plan has exact quantiles.
const maxFewRecords = 16

// fewLimitOf returns how many records a group state of a plan keeps as they are. That is 0 in three cases:
//
//   - An input is counted as texts, as for count_distinct. A kept record has only numbers, and the texts would have to
//     be copied out of their batch.
//   - An input has a value for each element of an array, and a kept record has one value for each input.
//   - The plan has lists, which keep their values anyway, and count them against max_samples.
func fewLimitOf(plan *planner.Plan) int {
	for _, in := range plan.Inputs {
		if in.Text || in.Spread || in.Limit > 0 {
			return 0
		}
	}
	if hasQuantiles(plan) {
		return quantileLimitOf(plan)
	}
	return maxFewRecords
}

// kindsWithoutTimes lists accumulators that never read the event times of their values.
var kindsWithoutTimes = []functions.Kind{
	functions.Tally, functions.Conditions, functions.Moments, functions.Extent, functions.Samples,
}

// needsTimes reports whether the records that states keep as they are need their event times. Besides accumulators, two
// things read them: a snapshot, and the choice of the earliest of several values that are fewer than min_sample_size.
func needsTimes(plan *planner.Plan) bool {
	if plan.Snapshots.Enabled || plan.Spec.MinSample > 2 {
		return true
	}
	kinds := slices.Clone(plan.Kinds)
	for _, in := range plan.Inputs {
		kinds = append(kinds, in.Kinds...)
	}
	return slices.ContainsFunc(kinds, func(kind functions.Kind) bool { return !slices.Contains(kindsWithoutTimes, kind) })
}

// makeRoomForFew ensures that a group state has a block with room for count records, with at least width inputs each.
// It moves the state's records to another block if necessary.
func (s *Store) makeRoomForFew(gs *groupState, count, width int) {
	blocks := &s.tables.blocks
	chunk := blocks.chunkOf(gs.contents)
	if chunk.holds(count, width) {
		return
	}
	block := blocks.get(count, max(width, chunk.width))
	if gs.contents != noBlock {
		var old, moved fewRecords
		blocks.view(&old, gs.contents, int(gs.fewCount))
		blocks.view(&moved, block, 0)
		moved.append(&old)
		blocks.addSamples(block, blocks.samples(gs.contents))
		s.putBlock(gs)
	}
	gs.contents = block
}

// putBlock takes the memory for few records away from a group state, if it has any.
func (s *Store) putBlock(gs *groupState) {
	if gs.contents == noBlock {
		return
	}
	blocks := &s.tables.blocks
	blocks.put(gs.contents)
	gs.contents = noBlock
	// The next window needs about as many blocks as the open ones have, so that many may be spare even beyond the bound.
	// Wide records count as several, by the store's weight.
	tooMany := blocks.spare > blocks.used && blocks.spare*s.weight > maxFreeStates
	tooLarge := blocks.spareValues > max(blocks.usedValues, maxFreeValues)
	if tooMany || tooLarge {
		blocks.shrink()
	}
}

// tryKeepFew adds the rows at the positions [from, to) of a selection to a group state as they are, and reports whether
// it could. It cannot if the records would no longer be few, or if a row has a string, which would have to be copied.
//
// If it returns false, the state has accumulators, and the caller has to fold the rows and add them to its count.
// In either case, its marks are up to date (see quoted.go). prog has evaluated the batch b.
func (s *Store) tryKeepFew(gs *groupState, prog *program, b *stream.Batch, rows Selection, from, to int) bool {
	if len(prog.quoted) > 0 {
		s.updateMarks(gs, prog, rows, from, to)
	}
	if gs.isFolded() {
		return false
	}
	staysFew := s.mayKeep(gs, int(gs.fewCount)+to-from, prog)
	// anyString says whether the batch has a string at all, which saves looking through the rows.
	if !staysFew || prog.anyString && prog.hasString(rows, from, to) {
		s.foldFew(gs, prog)
		return false
	}
	s.makeRoomForFew(gs, int(gs.fewCount)+to-from, prog.width)
	var records fewRecords
	s.tables.blocks.view(&records, gs.contents, int(gs.fewCount))
	records.add(prog, b, rows, from, to)
	gs.fewCount += int32(to - from)
	s.fewRecordCount += to - from
	if s.hasQuantiles {
		s.noteKept(gs, prog, records.last(to-from))
	}
	return true
}

// foldFew gives a group state accumulators, and folds the records that it has kept into them. prog is the program of the
// state's source. The accumulators cover both the inputs of these records and those of the last batch.
func (s *Store) foldFew(gs *groupState, prog *program) {
	width := s.tables.width(gs)
	set := s.getSet(prog.sourceIndex, max(width, prog.width))
	if gs.fewCount > 0 {
		s.gathered.load(width, []share{{state: gs}})
		for input := range width {
			s.gathered.fold(&set.inputs[input], input, s.plan)
		}
	}
	set.records = int64(gs.fewCount)
	s.fewRecordCount -= int(gs.fewCount)
	gs.fewCount = 0
	s.useSet(gs, set)
}

// useSet gives a group state a set of accumulators in place of its few records.
func (s *Store) useSet(gs *groupState, set *accumulatorSet) {
	s.fewStates--
	s.putBlock(gs)
	s.tables.attachSet(gs, set)
}
