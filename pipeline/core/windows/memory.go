package windows

import (
	"github.com/aggrun/aggrun/functions"
)

// This file measures the memory of open windows. The engine uses these measures to decide when to commit, when to pause
// partitions that are far ahead, and when to stop the pipeline. There are two of them:
//
//   - The load counts group states, each of which holds the records of one group in one pane (a stretch of event time)
//     of one partition. A state with accumulators counts as one full state. A state that keeps its few records as they
//     are counts as 1/maxFewRecords (1/16) for each record, unless the plan has exact quantiles. The sum is multiplied
//     by the weight, which is above 1 if records are wide. Arrays add to that by their size (see arraytable.go). The bound
//     of the load is plan.Cells.
//   - Kept values are what counts against max_samples, at 8 bytes each: every value of an exact quantile, the items
//     of lists, and the samples that the accumulators of counters and gauges keep. Their bound is a quarter of max_samples.
//
// For example, 1,000 states with accumulators and 800 states with 4 records each are 1,000 + 3,200/16 = 1,200 full
// states. With 100 fields and 5 operations the weight is 2, and so the load is 2,400.
//
// A shard is the partitions that are aggregated together. It is blocked while its sink refuses results.

// samples returns how many values a group state counts against max_samples. Records that it keeps as they are count
// only in a plan with exact quantiles.
func (t *stateTables) samples(gs *groupState) int64 {
	n := t.arrays.samples(gs)
	folded := t.folded(gs)
	if folded == nil {
		return n + int64(t.blocks.samples(gs.contents))
	}
	for i := range folded.inputs {
		if !t.marks.has(gs, i) {
			n += folded.inputs[i].samples()
		}
	}
	return n
}

// samples returns how many values the accumulators of an input keep. keptPerValue is 1 if it has exact quantiles.
func (in *inputState) samples() int64 { return int64(in.keptPerValue)*in.count + in.someKept() }

// eachKeeper calls visit for each accumulator that keeps single values: those of exact quantiles, lists, counters and
// gauges.
func (set *accumulatorSet) eachKeeper(visit func(functions.Keeper)) {
	for i := range set.inputs {
		in := &set.inputs[i]
		if in.keptPerValue == 0 && !in.keepsSome { // this saves asking each accumulator of the input
			continue
		}
		for _, a := range in.accumulators {
			if keeper, ok := a.(functions.Keeper); ok {
				visit(keeper)
			}
		}
	}
}

// measureRoom returns the room of a set, which is the number of values for which its accumulators have allocated
// memory.
func (set *accumulatorSet) measureRoom() int64 {
	var room int64
	set.eachKeeper(func(keeper functions.Keeper) { room += int64(keeper.Room()) })
	return room
}

// limitRoom limits the memory that accumulators keep from one window to the next, to room for a quarter of max_samples.
// That is enough in a backlog, where the windows of one commit keep fewer values. The room that the accumulators of
// open windows had when they were taken from the free list counts too.
//
// Beyond the limit, all free accumulators give up their room, because those that have the most may be used least: a
// group that has many values in one window may have few in the next.
func (s *Store) limitRoom() {
	// retainedRoom is the sum of countedRoom, the room that each set had when it was last put on the free list.
	if s.retainedRoom <= s.plan.MaxSamples/4 {
		return
	}
	for _, setsOfSource := range s.freeSets {
		for _, set := range setsOfSource {
			if set.countedRoom > 0 {
				s.retainedRoom -= set.countedRoom
				set.freeRoom()
			}
		}
	}
}

// freeRoom releases the memory in which the accumulators of a set keep values. The set must not be in use.
func (set *accumulatorSet) freeRoom() {
	set.countedRoom = 0
	set.eachKeeper(functions.Keeper.Free)
}

// SetBlocked says how much of what the store holds belongs to blocked shards. Crowded, Overfull, Full and Roomy leave
// that out, because no commit can free it, and it does not grow.
func (s *Store) SetBlocked(h Holding) { s.blocked = h }

// The bounds on results and group states are made for up to usualInputs inputs, with usualOperations operations each.
// An input is a column of values that are aggregated, and an operation is a statistic that is computed of each field.
const (
	usualInputs     = 50
	usualOperations = 5
)

// Weight returns how many times the usual memory a result or a group state may take, because records are wide. It is at
// least 1.
func (s *Store) Weight() int { return s.weight }

// updateWeight raises the weight if the batch that prog has just evaluated has more inputs than any earlier one of its
// source.
func (s *Store) updateWeight(prog *program) {
	// width is the number of inputs in the batch: the plan's own, followed by the fields that have joined at run time.
	if prog.width <= prog.widest {
		return
	}
	prog.widest = prog.width

	// A result has the plan's own inputs once, and the further fields of all sources.
	ownInputs := len(s.plan.Inputs)
	inputs := ownInputs
	for _, ofSource := range s.programs {
		inputs += max(ofSource.widest-ownInputs, 0)
	}
	operations := max(len(s.plan.Operations), usualOperations)
	s.weight = max(inputs*operations/(usualInputs*usualOperations), 1)
}

// MostResults returns about how many results one commit should take. It is lower for wide results, for long
// lists and while open windows have long arrays, and at least 1.
func (s *Store) MostResults() int {
	items := s.listItems + s.arrayValuesPerState()
	return max(s.plan.MaxResults/max(s.weight, items/usualListItems), 1)
}

// arrayValuesPerState returns how many values the arrays of an average group state add to a result.
func (s *Store) arrayValuesPerState() int {
	return int(s.tables.arrays.positions) * len(s.plan.Operations) / max(s.Held, 1)
}

// fullStates counts the held group states by their memory. One with accumulators counts as 1, and so do maxFewRecords
// records that states keep as they are. With exact quantiles, each state counts as 1, and its values are bounded separately.
func (s *Store) fullStates() int {
	if s.hasQuantiles {
		return s.Held
	}
	return s.Held - s.fewStates + s.fewRecordCount/maxFewRecords
}

// Share estimates how much load a number of the held group states make up, to be compared with plan.Cells. It assumes
// that these states are as full as the average one. The engine uses it to decide whether a commit would free enough
// memory to be urgent.
func (s *Store) Share(states int) int {
	total := s.fullStates()*s.weight + int(s.tables.arrays.words/cellWords)
	return int(float64(states) * float64(total) / float64(max(s.Held, 1)))
}

// load returns the load of the shards that are not blocked.
func (s *Store) load() int {
	return (s.fullStates()-s.blocked.Cells)*s.weight + int((s.tables.arrays.words-s.blocked.ArrayWords)/cellWords)
}

// unblockedValues returns the number of kept values in the shards that are not blocked, apart from those that only wait.
func (s *Store) unblockedValues() int64 { return s.Samples - s.blocked.Values - s.Waiting }

// Roomy reports whether both the load and the kept values are at most half their bounds. Paused partitions are then
// read again.
func (s *Store) Roomy() bool {
	return s.load() <= s.plan.Cells/2 && s.unblockedValues() <= s.plan.MaxSamples/8
}

// Crowded reports whether the load has reached twice its bound, or the kept values have exceeded twice theirs.
// Partitions that are far ahead are then paused.
func (s *Store) Crowded() bool {
	return s.load()/2 >= s.plan.Cells || s.Overfull()
}

// Overfull reports whether the kept values alone make the open windows crowded. That also makes commits urgent.
func (s *Store) Overfull() bool { return s.unblockedValues() > s.plan.MaxSamples/2 }

// Full reports whether the open windows keep more values than max_samples.
func (s *Store) Full() bool { return s.unblockedValues() > s.plan.MaxSamples }

// Holding says how much some open windows hold.
type Holding struct {
	// Cells is the number of full group states, not multiplied by the weight.
	Cells int
	// Values is the number of kept values.
	Values int64
	// ArrayWords is the memory of arrays, in words of 8 bytes.
	ArrayWords int64
}

// Add adds another holding to h.
func (h *Holding) Add(other Holding) {
	h.Cells += other.Cells
	h.Values += other.Values
	h.ArrayWords += other.ArrayWords
}

// Holds returns how much the open panes of one partition hold. It walks through all their group states. The engine sums
// it over the partitions of blocked shards, for SetBlocked.
func (s *Store) Holds(p *Panes) Holding {
	var h Holding
	fewRecordCount := 0
	for _, pn := range p.open {
		for i := range pn.states {
			gs := &pn.states[i]
			h.ArrayWords += s.tables.arrays.wordsOfState(gs)
			if !gs.isFolded() && !s.hasQuantiles {
				fewRecordCount += int(gs.fewCount)
				continue
			}
			h.Cells++
			h.Values += s.tables.samples(gs)
		}
	}
	h.Cells += fewRecordCount / maxFewRecords
	return h
}
