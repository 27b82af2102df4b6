package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file has the Store, and the free lists from which it hands out accumulators.
//
// A pane is a stretch of event time that no window boundary divides, and a group state holds the records of one group
// in one pane of one partition. A state begins by keeping its few records as they are, and gets a set of accumulators
// when there are more. Its width is its number of inputs, the columns of values that are aggregated.

// Store makes group states and panes and takes them back, so that a window allocates nothing once the pipeline is warm.
// The shards of a worker share one Store for each window size. They also share the scratch memory in which rows are
// sorted by group, folded and turned into results.
type Store struct {
	plan *planner.Plan
	// programs evaluates the expressions of each source, by its position in the spec.
	programs []*program
	// tables has the groups, the records and the accumulators that the group states refer to.
	tables *stateTables

	// Held is the number of group states in open windows. fewStates of them keep their records as they are, and these
	// have fewRecordCount records in all. The others have accumulators.
	Held           int
	fewStates      int
	fewRecordCount int
	// Samples is the number of values that open windows count against max_samples: those that exact quantiles and
	// lists keep, and the samples that the functions of counters and gauges keep.
	Samples int64
	// Waiting is about how many of Samples only wait for the default grace, and so do not count. The engine sets it.
	Waiting int64
	// listItems is how many items the lists of one result can have together.
	listItems int
	// blocked is the part of all this that belongs to shards whose sink refuses results (see SetBlocked).
	blocked Holding
	// retainedRoom is the number of values for which reused accumulators keep memory. It is the sum of countedRoom over
	// all accumulator sets, whether they are free or in use again.
	retainedRoom int64

	// fewLimit is the most records that a group state keeps as they are. It is 0 if the plan has to fold each at once.
	fewLimit int
	// hasQuantiles is true if the plan has exact quantiles, so that the rules of fewquantiles.go apply.
	hasQuantiles bool
	// weight is how many times the usual memory a group state takes because records are wide. It is at least 1.
	weight int
	// inPages is true if the results of a large window may be listed in pages (see ListInPages).
	inPages bool

	// The free lists. Accumulator sets are kept by source, because each source has its own fields.
	freeSets  [][]*accumulatorSet
	freePanes []*pane
	// lastSetSlab (by source) and lastPaneSlab say how many sets and panes were last allocated together.
	lastSetSlab  []int
	lastPaneSlab int

	// Scratch memory, which each call uses again.
	grouper      grouper         // sorts rows by group
	buffer       foldBuffer      // holds the columns that are being folded
	gathered     gatheredRecords // holds the few records that are being folded
	emitter      emitter         // holds the results of a commit
	looseByPlace []*Loose        // for sessions: the Loose of each entry of grouper.ranges
	spanPanes    Panes           // for spans: a list with the pane of just one span
}

// NewStore returns an empty store for the shards of one worker and window size.
func NewStore(plan *planner.Plan) *Store {
	// plan.Keys counts the names in group_by and series.
	tables := &stateTables{groups: newGroupIndex(plan.Keys == 1), blocks: newBlockPool(needsTimes(plan)), arrays: newArrayTable(plan)}
	s := &Store{
		tables:       tables,
		plan:         plan,
		fewLimit:     fewLimitOf(plan),
		hasQuantiles: hasQuantiles(plan),
		weight:       1,
		listItems:    plan.ListItems(),
		freeSets:     make([][]*accumulatorSet, len(plan.Sources)),
		lastSetSlab:  make([]int, len(plan.Sources)),
		grouper:      newGrouper(plan, &tables.groups),
		gathered:     gatheredRecords{tables: tables, hasRests: plan.HasRests()},
		emitter:      newEmitter(plan, tables),
	}
	for i, source := range plan.Sources {
		prog := newProgram(source)
		prog.plan = plan
		prog.sourceIndex = i
		s.programs = append(s.programs, prog)
	}
	return s
}

// The free lists are bounded, because a gap in event time frees many group states at once, and most pipelines need only
// few. Wide states count as several, by the store's weight.
const (
	// maxFree bounds the free accumulator sets of one source, and the free panes with groups.
	maxFree = 4096
	// maxFreeStates bounds the small things: the blocks for few records, and panes without groups. It is
	// more than one commit of a backlog usually frees.
	maxFreeStates = 24 << 10
	// maxFreeValues bounds the size of these blocks too, to 32 MiB.
	maxFreeValues = 4 << 20
)

// A slab is a number of items that are allocated together. Slabs of accumulator sets and of panes double in size from
// the smallest to the largest.
const (
	smallestSlab = 4
	largestSlab  = 64
)

// getState returns a state of a group without records, and counts it as held.
func (s *Store) getState(g groupNumber) groupState {
	s.Held++
	s.fewStates++
	s.tables.groups.entries[g].states++
	return groupState{group: g}
}

// putState takes back the contents of a group state that has held records of a source.
func (s *Store) putState(source int, gs *groupState) {
	s.Held--
	s.tables.groups.entries[gs.group].states--
	s.Samples -= s.tables.samples(gs)
	s.tables.arrays.release(gs)
	s.tables.marks.release(gs)
	if gs.isFolded() {
		set := s.tables.detachSet(gs)
		s.putSet(source, set)
	} else {
		s.fewStates--
		s.fewRecordCount -= int(gs.fewCount)
		s.putBlock(gs)
	}
	*gs = groupState{}
}

// getSet returns empty accumulators for at least width inputs of a source.
func (s *Store) getSet(source, width int) *accumulatorSet {
	if len(s.freeSets[source]) == 0 {
		s.makeSets(source, width)
	}
	free := s.freeSets[source]
	set := free[len(free)-1]
	s.freeSets[source] = free[:len(free)-1]
	set.widen(s.plan, width) // fields may have joined since the set was made
	return set
}

// makeSets adds a slab of accumulator sets, with width inputs each, to the free list of a source.
func (s *Store) makeSets(source, width int) {
	n := min(max(2*s.lastSetSlab[source], smallestSlab), largestSlab)
	s.lastSetSlab[source] = n
	sets := make([]accumulatorSet, n)
	inputs := newInputStates(s.plan, 0, width, n)
	for i := range sets {
		// The capacity is limited, so that a set that is widened does not overwrite its neighbour.
		sets[i].inputs = inputs[i*width : (i+1)*width : (i+1)*width]
	}
	// getSet takes from the end of the list, so the reverse order hands the sets out as they lie in memory.
	for i := range sets {
		s.freeSets[source] = append(s.freeSets[source], &sets[n-1-i])
	}
}

// putSet empties a set of accumulators, and adds it to the free list of its source unless that is full. Accumulators
// that keep values, such as those of exact quantiles, keep the memory for them, as far as limitRoom allows.
func (s *Store) putSet(source int, set *accumulatorSet) {
	for i := range set.inputs {
		set.inputs[i].reset()
	}
	s.retainedRoom -= set.countedRoom // the set may have grown since it was counted
	if len(s.freeSets[source])*s.weight < maxFree {
		set.countedRoom = set.measureRoom()
		s.retainedRoom += set.countedRoom
		s.freeSets[source] = append(s.freeSets[source], set)
		s.limitRoom()
	}
}
