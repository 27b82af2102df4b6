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
	mostFew    = 16 // records of a group state that are kept as they are
	fewAtFirst = 3  // records that a new group state has memory for
)

// fewOf is how many records of a group state a plan keeps as they are. It is 0 if texts are
// counted, since texts would have to be copied, or if elements are. It is also 0 for exact quantiles, which keep
// every value anyway and count it against max_samples.
func fewOf(plan planner.Opened) int {
	if slices.Contains(plan.Kinds, functions.Samples) {
		return 0
	}
	for _, in := range plan.Inputs {
		if in.Text || in.Spread || slices.Contains(in.Kinds, functions.Samples) {
			return 0
		}
	}
	return mostFew
}

// getRecords gives memory for the first records of a group state.
func (cs *Store) getRecords(width int) records {
	if len(cs.records) == 0 {
		cs.records = append(cs.records, makeRecords(largestSlab, fewAtFirst, width)...)
	}
	r := cs.records[len(cs.records)-1]
	cs.records = cs.records[:len(cs.records)-1]
	return r
}

// putRecords takes the memory back from a group state whose records are no longer few.
func (cs *Store) putRecords(c *groupState) {
	if c.few.empty(); len(cs.records)*cs.weight < maxFreeStates {
		cs.records = append(cs.records, c.few)
	}
	c.few = records{}
}

// keep adds some rows to a group state as they are, if its records stay few and have no strings, which
// would have to be copied. Otherwise it makes sure
// that the state has accumulators, and the caller folds the rows.
func (cs *Store) keep(c *groupState, p *program, b *stream.Batch, rows Selection, from, to int) bool {
	switch {
	case c.sums != nil:
		return false
	case int(c.count)+to-from <= cs.few && !(p.anyString && p.hasString(rows, from, to)):
		c.few.add(p, b, rows, from, to)
		cs.kept += to - from
		return true
	}
	cs.foldFew(c, p)
	return false
}

// foldFew gives a group state accumulators, and folds its few records into them.
func (cs *Store) foldFew(c *groupState, p *program) {
	s := cs.getSums(p.index, max(c.few.width, p.width))
	if c.count > 0 {
		cs.gathering.of(c.few.width, []paneState{{p.index, c}})
		for input := range c.few.width {
			cs.gathering.fold(&s.inputs[input], input, cs.plan)
		}
	}
	cs.kept -= int(c.count)
	cs.useSums(c, s)
}

// useSums gives a group state accumulators in place of its few records.
func (cs *Store) useSums(c *groupState, s *sums) {
	cs.light--
	c.sums = s
	if cs.few > 0 {
		cs.putRecords(c)
	}
}
