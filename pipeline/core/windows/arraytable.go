package windows

import (
	"math/bits"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file owns the memory of the arrays that group states have (see arrays.go), and measures it.
//
// The arrays of one worker can have 3 elements in one topic and 3,000 in the next, and a single record may have 65,536. So
// memory is reused only for arrays of about the same size, and the measures describe only what is held at the moment.

// arrayTable has the arrays of all group states of a Store.
type arrayTable struct {
	plan *planner.Plan
	// keepsSamples is true if an operation is an exact quantile.
	keepsSamples bool

	// sets has the arrays of each group state that has any, indexed by groupState.arrays - 1 and then by the number of the
	// array among those of its shard. freeSets lists the entries that are not in use.
	sets     [][]arrayState
	freeSets []int32
	pool     valuePool

	// positions is the sum of the lengths of all arrays, and words is the sum of their wordsOf.
	positions int64
	words     int64

	// These are scratch memory.
	rows   []arrayRow
	folder elementFolder
}

func newArrayTable(plan *planner.Plan) arrayTable {
	return arrayTable{
		plan:         plan,
		keepsSamples: slices.Contains(plan.Kinds, functions.Samples),
		folder:       elementFolder{minSample: int64(plan.Spec.StoredMinSample())},
	}
}

// of returns the arrays of a group state. Those after the last one that has had an element may be absent.
func (t *arrayTable) of(gs *groupState) []arrayState {
	if gs.arrays == 0 {
		return nil
	}
	return t.sets[gs.arrays-1]
}

// stateOf returns the array of a group state that has a number, and makes room for it the first time.
func (t *arrayTable) stateOf(gs *groupState, number int) *arrayState {
	if gs.arrays == 0 {
		gs.arrays = takeSlot(&t.sets, &t.freeSets) + 1
	}
	set := &t.sets[gs.arrays-1]
	if number >= len(*set) { // release has emptied the states beyond the length.
		*set = slices.Grow(*set, number+1-len(*set))[:number+1]
	}
	return &(*set)[number]
}

// release takes back the arrays of a group state, if it has any.
func (t *arrayTable) release(gs *groupState) {
	if gs.arrays == 0 {
		return
	}
	set := t.of(gs)
	for i := range set {
		a := &set[i]
		t.uncount(a)
		t.dropRecords(a)
		*a = arrayState{records: a.records}
	}
	t.sets[gs.arrays-1] = set[:0]
	t.freeSets = append(t.freeSets, gs.arrays-1)
	gs.arrays = 0
}

// dropRecords removes the records that an array has kept.
func (t *arrayTable) dropRecords(a *arrayState) {
	t.pool.put(a.values)
	a.records = a.records[:0]
	a.values = nil
	a.rests = nil
}

// samples returns how many values in the arrays of a group state count against max_samples.
func (t *arrayTable) samples(gs *groupState) (n int64) {
	arrays := t.of(gs)
	for i := range arrays {
		n += arrays[i].samples
	}
	return n
}

// positionsOf returns the sum of the lengths of the arrays of a group state.
func (t *arrayTable) positionsOf(gs *groupState) (n int) {
	arrays := t.of(gs)
	for i := range arrays {
		n += arrays[i].length
	}
	return n
}

// These are approximate sizes in words of 8 bytes.
const (
	// accumulatorWords is for one accumulator of one position, with its share of the inputState.
	accumulatorWords = 12
	// resultWords is for one value of a result, as a number and encoded.
	resultWords = 2
	// cellWords is what counts as much towards plan.Cells as a group state with accumulators.
	cellWords = 512
)

// wordsOf estimates the memory of an array, and of the results that it will give. With one record in each window, these
// are many times as large as the array itself.
func (t *arrayTable) wordsOf(a *arrayState) int64 {
	accumulators := len(a.folded) * len(t.plan.Kinds) * accumulatorWords
	results := a.length * len(t.plan.Operations) * resultWords
	return int64(cap(a.values) + cap(a.rests) + accumulators + results)
}

// wordsOfState returns the sum of wordsOf over the arrays of a group state.
func (t *arrayTable) wordsOfState(gs *groupState) (n int64) {
	arrays := t.of(gs)
	for i := range arrays {
		n += t.wordsOf(&arrays[i])
	}
	return n
}

// uncount takes an array out of the measures before it changes, and count puts it back afterwards.
func (t *arrayTable) uncount(a *arrayState) {
	t.positions -= int64(a.length)
	t.words -= t.wordsOf(a)
}

func (t *arrayTable) count(a *arrayState) {
	t.positions += int64(a.length)
	t.words += t.wordsOf(a)
}

// valuePool reuses slices of values, whose capacities are powers of two. It keeps up to maxFreeValues.
type valuePool struct {
	free  [bits.UintSize][][]float64 // by the binary logarithm of the capacity
	spare int                        // the sum of the capacities in free
}

// grow returns the values of a slice from the pool, or of nil, in one that has room for n more.
func (p *valuePool) grow(values []float64, n int) []float64 {
	needed := len(values) + n
	if needed <= cap(values) {
		return values
	}
	class := bits.Len(uint(needed - 1))
	var larger []float64
	if last := len(p.free[class]) - 1; last >= 0 {
		larger = p.free[class][last]
		p.free[class] = slices.Delete(p.free[class], last, last+1)
		p.spare -= cap(larger)
	} else {
		larger = make([]float64, 0, 1<<class)
	}
	larger = append(larger, values...)
	p.put(values)
	return larger
}

// put takes back a slice that grow has returned. A pool that is full starts afresh, so that sizes which are no longer
// needed do not stay in it.
func (p *valuePool) put(values []float64) {
	if cap(values) == 0 || cap(values) > maxFreeValues {
		return
	}
	if p.spare+cap(values) > maxFreeValues {
		*p = valuePool{}
	}
	class := bits.Len(uint(cap(values) - 1))
	p.free[class] = append(p.free[class], values[:0])
	p.spare += cap(values)
}
