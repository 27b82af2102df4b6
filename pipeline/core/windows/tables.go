package windows

// This file has the tables that group states refer to. A group state holds the records of one group in one pane of one
// partition, and a worker can have millions of them. If each had pointers, the garbage collector would spend a quarter of
// the worker's CPU time on following these. So a state has numbers instead:
//
//	groupState.group      ->  an entry of groups, which has the values of group_by
//	groupState.contents   ->  if positive, a block of blocks, which has a few records as they are
//	                          if negative, an entry of sets, which has accumulators
//	groupState.arrays     ->  if positive, an entry of arrays, which has the fields with [:] or [*]
//	groupState.marks      ->  if positive, an entry of marks, which says in which fields it has no real number
//
// The price is that nothing is freed automatically. Each state has to be given back with Store.putState.

// stateTables holds the groups, the records and the accumulators of all group states of a Store.
type stateTables struct {
	groups groupIndex
	blocks blockPool
	// sets has the accumulator sets that are in use. freeSetSlots lists its entries that are nil.
	sets         []*accumulatorSet
	freeSetSlots []int32
	arrays       arrayTable
	marks        markTable
}

// isFolded reports whether the state has accumulators, as opposed to keeping its few records as they are.
func (gs *groupState) isFolded() bool { return gs.contents < 0 }

// folded returns the accumulators of a state, or nil if it keeps its records as they are.
func (t *stateTables) folded(gs *groupState) *accumulatorSet {
	if !gs.isFolded() {
		return nil
	}
	return t.sets[^gs.contents]
}

// count returns the number of records in a state, in whichever form it keeps them.
func (t *stateTables) count(gs *groupState) int64 {
	if set := t.folded(gs); set != nil {
		return set.records
	}
	return int64(gs.fewCount)
}

// few returns the records of a state that has no accumulators. The capacity of their slice is that of the state's block.
func (t *stateTables) few(gs *groupState) fewRecords {
	var records fewRecords
	t.blocks.view(&records, gs.contents, int(gs.fewCount))
	return records
}

// width returns the number of inputs (columns of values) that a state has a place for.
func (t *stateTables) width(gs *groupState) int {
	if gs.isFolded() {
		return len(t.folded(gs).inputs)
	}
	return t.blocks.chunkOf(gs.contents).width
}

// attachSet gives accumulators to a state that has no contents.
func (t *stateTables) attachSet(gs *groupState, set *accumulatorSet) {
	slot := takeSlot(&t.sets, &t.freeSetSlots)
	t.sets[slot] = set
	gs.contents = ^slot
}

// detachSet takes the accumulators away from a state, and returns them.
func (t *stateTables) detachSet(gs *groupState) *accumulatorSet {
	slot := ^gs.contents
	set := t.sets[slot]
	t.sets[slot] = nil
	t.freeSetSlots = append(t.freeSetSlots, slot)
	gs.contents = noBlock
	return set
}

// takeSlot returns the index of an unused entry of a table. That is the last one in free, or else a new one at the end.
func takeSlot[T any, Index ~int32](table *[]T, free *[]Index) Index {
	if n := len(*free); n > 0 {
		index := (*free)[n-1]
		*free = (*free)[:n-1]
		return index
	}
	var zero T
	*table = append(*table, zero)
	return Index(len(*table) - 1)
}
