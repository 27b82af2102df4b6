package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps the records of a group state as they are while they are few, and folds them
// when the window closes. Accumulators take several times the memory, and making, merging and
// clearing them costs more than adding a few values. Whether a group state has few records
// depends on its records alone, so reading them again gives the same bits.

const (
	maxFewRecords     = 16 // records of a group state that are kept as they are
	initialFewRecords = 3  // records that a new group state has memory for
)

// fewLimitOf is how many records of a group state a plan keeps as they are. It is 0 if texts are
// counted, since texts would have to be copied, or if elements are. It is also 0 for exact quantiles, which keep
// every value anyway and count it against max_samples.
func fewLimitOf(plan planner.Opened) int {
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

// getRecords gives memory for the first records of a group state.
func (cs *Store) getRecords(width int) fewRecords {
	if len(cs.freeRecords) == 0 {
		cs.freeRecords = append(cs.freeRecords, makeFewRecords(largestSlab, initialFewRecords, width)...)
	}
	r := cs.freeRecords[len(cs.freeRecords)-1]
	cs.freeRecords = cs.freeRecords[:len(cs.freeRecords)-1]
	return r
}

// putRecords takes the memory back from a group state whose records are no longer few.
func (cs *Store) putRecords(c *groupState) {
	if c.few.reset(); len(cs.freeRecords)*cs.weight < maxFreeStates {
		cs.freeRecords = append(cs.freeRecords, c.few)
	}
	c.few = fewRecords{}
}

// tryKeepFew adds some rows to a group state as they are, if its records stay few and have no strings, which
// would have to be copied. Otherwise it makes sure
// that the state has accumulators, and the caller folds the rows.
func (cs *Store) tryKeepFew(c *groupState, p *program, b *stream.Batch, rows Selection, from, to int) bool {
	switch {
	case c.folded != nil:
		return false
	case int(c.count)+to-from <= cs.fewLimit && !(p.anyString && p.hasString(rows, from, to)):
		c.few.add(p, b, rows, from, to)
		cs.fewRecordCount += to - from
		return true
	}
	cs.foldFew(c, p)
	return false
}

// foldFew gives a group state accumulators, and folds its few records into them.
func (cs *Store) foldFew(c *groupState, p *program) {
	s := cs.getSet(p.sourceIndex, max(c.few.width, p.width))
	if c.count > 0 {
		cs.gathered.load(c.few.width, []share{{p.sourceIndex, c}})
		for input := range c.few.width {
			cs.gathered.fold(&s.inputs[input], input, cs.plan)
		}
	}
	cs.fewRecordCount -= int(c.count)
	cs.useSet(c, s)
}

// useSet gives a group state accumulators in place of its few records.
func (cs *Store) useSet(c *groupState, s *accumulatorSet) {
	cs.fewStates--
	c.folded = s
	if cs.fewLimit > 0 {
		cs.putRecords(c)
	}
}
