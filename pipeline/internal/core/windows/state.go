// Package windows holds the open windows of a worker: rows go in, results come out.
//
//	Store.Evaluate(batch) -> Passing(rows) -> Accumulate(panes, rows) ... Emit(panes, from, to) -> Compute -> Forget
//
// A partition has panes, and a pane has a state for each group. A group state keeps a few
// records as they are, and more of them as accumulators, one for each thing that is computed. A
// window is the sum of its panes.
package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// groupState is one group of one pane of one partition. It has either few records or sums.
type groupState struct {
	count  int64  // records
	group  *group // nil where there is no group_by
	few    fewRecords
	folded *accumulatorSet // nil while records are few
}

// accumulatorSet are the accumulators into which all records of a group state were folded.
type accumulatorSet struct {
	inputs      []inputState // those of the plan, then those of fields that joined
	countedRoom int64        // values of exact quantiles that they had room for when they were put back
}

// inputState is what the values of one input were folded into.
type inputState struct {
	count        int64 // values
	keptPerValue int32 // how many times exact quantiles keep each value: 1, or 0 if there is none
	hasTrack     bool  // an accumulator is a functions.Track
	firstTime    int64 // of firstValue, the earliest value; both count while n is below min_sample_size
	firstValue   float64
	accumulators []functions.Accumulator
}

var nan = math.NaN()

// Store makes group states and panes and takes them back, so that a window allocates nothing
// once the plan is warm. The shards of a worker share it. They also share the memory in which
// records are folded, sorted by group and added up.
type Store struct {
	plan           planner.Opened
	Held           int                 // group states in open panes
	fewStates      int                 // those of them that have few records
	fewRecordCount int                 // records in those
	Samples        int64               // values that exact quantiles keep in open panes
	blocked        Holding             // what blocked shards hold; see SetBlocked
	retainedRoom   int64               // values that free accumulators have room for
	freeStates     []*groupState       // free ones
	freeRecords    []fewRecords        // free memory for few records
	freeSets       [][]*accumulatorSet // free ones by source: fields that joined differ between sources
	lastSetSlab    []int               // sums that were made together last, by source
	freePanes      []*pane
	lastPaneSlab   int // panes that were made together last
	fewLimit       int // records of a group state that are kept as they are, at most
	weight         int // see Weight
	inPages        bool
	programs       []*program
	buffer         foldBuffer
	gathered       gatheredRecords
	grouper        grouper
	emitter        emitter
	looseByPlace   []*Loose // of a run, like grouper.groups
	spanPanes      Panes    // the pane of one span
}

// NewStore makes the store of a worker's shards.
func NewStore(plan planner.Opened) *Store {
	cs := &Store{
		plan: plan, freeSets: make([][]*accumulatorSet, len(plan.Sources)), lastSetSlab: make([]int, len(plan.Sources)),
		fewLimit: fewLimitOf(plan), weight: 1, gathered: gatheredRecords{hasRests: plan.HasRests()}, grouper: newGrouper(plan), emitter: newEmitter(plan),
	}
	for i, s := range plan.Sources {
		cs.programs = append(cs.programs, newProgram(s))
		cs.programs[i].plan, cs.programs[i].sourceIndex = plan, i
	}
	return cs
}

// These bound what is kept for later, and what is made together. After a gap in event time many
// group states are free at once, and most pipelines need few. Wide states count by their weight.
const (
	maxFree       = 4096
	maxFreeStates = 24 << 10 // more than a commit of a backlog mostly frees
	smallestSlab  = 4
	largestSlab   = 64
)

// getState gives a group state without records.
func (cs *Store) getState(width int) *groupState {
	cs.Held++
	cs.fewStates++
	if len(cs.freeStates) == 0 {
		cs.makeStates()
	}
	c := cs.freeStates[len(cs.freeStates)-1]
	cs.freeStates = cs.freeStates[:len(cs.freeStates)-1]
	if cs.fewLimit > 0 && c.few.rows == nil {
		c.few = cs.getRecords(width)
	}
	return c
}

// makeStates makes group states side by side.
func (cs *Store) makeStates() {
	all := makeSlab[groupState](largestSlab)
	for i := range all {
		cs.freeStates = append(cs.freeStates, &all[i])
	}
}

// makeSlab makes at least n items, and as many more as the allocator leaves room for.
func makeSlab[T any](n int) []T {
	all := slices.Grow([]T(nil), n)
	return all[:cap(all)]
}

// putState takes a group state back. It keeps the memory of few records.
func (cs *Store) putState(source int, c *groupState) {
	cs.Held--
	cs.Samples -= c.samples()
	if c.folded != nil {
		cs.putSet(source, c.folded)
	} else {
		cs.fewStates--
		cs.fewRecordCount -= int(c.count)
	}
	c.count, c.group, c.folded = 0, nil, nil
	c.few.reset()
	cs.freeStates = append(cs.freeStates, c)
	// The next window needs about as many states as the open ones have.
	for n := len(cs.freeStates); n > cs.Held && n*cs.weight > maxFreeStates; n-- {
		*cs.freeStates[n-1] = groupState{} // states that were made together keep each other in memory
		cs.freeStates[n-1], cs.freeStates = nil, cs.freeStates[:n-1]
	}
}

// width is how many inputs a group state has.
func (c *groupState) width() int {
	if c.folded == nil {
		return c.few.width
	}
	return len(c.folded.inputs)
}

// getSet gives accumulators for at least width inputs.
func (cs *Store) getSet(source, width int) *accumulatorSet {
	if len(cs.freeSets[source]) == 0 {
		cs.makeSets(source, width)
	}
	free := cs.freeSets[source]
	s := free[len(free)-1]
	cs.freeSets[source] = free[:len(free)-1]
	s.widen(cs.plan, width)
	return s
}

// makeSets makes the accumulators of several group states side by side.
func (cs *Store) makeSets(source, width int) {
	n := min(max(2*cs.lastSetSlab[source], smallestSlab), largestSlab)
	cs.lastSetSlab[source] = n
	all, states := make([]accumulatorSet, n), newInputStates(cs.plan, 0, width, n)
	for i := range all {
		all[i].inputs = states[i*width : (i+1)*width : (i+1)*width]
	}
	for i := range all {
		cs.freeSets[source] = append(cs.freeSets[source], &all[n-1-i])
	}
}

func (cs *Store) putSet(source int, s *accumulatorSet) {
	for i := range s.inputs {
		s.inputs[i].reset()
	}
	cs.retainedRoom -= s.countedRoom
	if len(cs.freeSets[source])*cs.weight < maxFree {
		s.countedRoom = s.measureRoom()
		cs.retainedRoom += s.countedRoom
		cs.freeSets[source] = append(cs.freeSets[source], s)
		cs.limitRoom()
	}
}

// widen makes room for inputs of fields that joined since.
func (s *accumulatorSet) widen(plan planner.Opened, width int) {
	if have := len(s.inputs); have < width {
		s.inputs = append(s.inputs, newInputStates(plan, have, width, 1)...)
	}
}

// newInputStates makes the states of inputs [from, to) for a number of group states, one after
// the other, in a few allocations for all of them.
func newInputStates(p planner.Opened, from, to, count int) []inputState {
	each, total := map[functions.Kind]int{}, 0
	for i := from; i < to; i++ {
		for _, k := range p.KindsOf(i) {
			each[k]++
			total++
		}
	}
	made := map[functions.Kind][]functions.Accumulator{}
	for k, n := range each {
		made[k] = functions.Make(k, n*count)
	}
	states, all := make([]inputState, 0, (to-from)*count), make([]functions.Accumulator, 0, total*count)
	for range count {
		for i := from; i < to; i++ {
			at, s := len(all), inputState{}
			for _, k := range p.KindsOf(i) {
				all = append(all, made[k][0])
				made[k] = made[k][1:]
				if k == functions.Samples {
					s.keptPerValue = 1
				} else if k.Carried() {
					s.hasTrack = true
					track := all[len(all)-1].(functions.Track)
					track.SetMaxGap(p.MaxGap)
					functions.SetMaxRate(track, p.MaxRate(i))
				}
			}
			s.accumulators = all[at:len(all):len(all)]
			states = append(states, s)
		}
	}
	return states
}

func (s *inputState) reset() {
	s.count = 0
	for _, a := range s.accumulators {
		a.Reset()
	}
}

// add folds values, of which there is at least one, and their rests and start times, if they have any. While
// there are fewer values than enough says, it keeps the earliest.
func (s *inputState) add(times []int64, values, rests, starts []float64, enough int64) {
	if s.count+int64(len(values)) < enough {
		s.keepEarliest(times, values)
	}
	s.count += int64(len(values))
	for _, a := range s.accumulators {
		if rests != nil {
			if exact, ok := a.(functions.RestAccumulator); ok {
				exact.AddWithRests(values, rests)
				continue
			}
		}
		if starts != nil && functions.AddStarted(a, times, values, starts) {
			continue
		}
		a.Add(times, values)
	}
}

// keepEarliest keeps the value of the earliest event time, as long as there are too few values for
// min_sample_size.
func (s *inputState) keepEarliest(times []int64, values []float64) {
	for i, v := range values {
		if s.count+int64(i) == 0 || times[i] < s.firstTime {
			s.firstTime, s.firstValue = times[i], v
		}
	}
}

// merge folds from, whose records come after those already in s.
func (s *inputState) merge(from *inputState) {
	if from.count > 0 {
		if s.count == 0 || from.firstTime < s.firstTime {
			s.firstTime, s.firstValue = from.firstTime, from.firstValue
		}
		s.count += from.count
	}
	for k, a := range s.accumulators {
		a.Merge(from.accumulators[k])
	}
}

// operationValue is one operation of one field.
func operationValue(p planner.Opened, s *inputState, op int) float64 {
	return p.Value(op, s.count, s.firstValue, s.accumulators[p.Slots[op]])
}
