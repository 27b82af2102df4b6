package windows

import (
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file defines what one group holds in one pane (a stretch of event time that no window boundary divides) of one
// partition:
//
//	groupState -> a few records as they are, or
//	           -> accumulatorSet -> an inputState for each input -> an accumulator for each kind of statistic
//	           -> and beside either, an arrayState for each field with [:] or [*]
//
// An input is a column of values that are aggregated. The plan's own inputs, such as the arguments of aggregates, come
// first. They are followed by the fields that have joined at run time, when a schema or a record showed them. An
// operation is a statistic that the spec asks for of each field, such as mean.

// nan stands for a missing value.
var nan = math.NaN()

// groupState holds the records of one group in one pane of one partition. It has either few records or accumulators.
type groupState struct {
	// fewCount is the number of records while they are kept as they are, and 0 afterwards (see stateTables.count).
	fewCount int32
	// group is wholePane if the spec has neither group_by nor series.
	group groupNumber
	// contents says where the records or the accumulators are (see stateTables).
	contents int32
	// arrays says where the arrays of the records are, or is 0 if there are none (see arrayTable).
	arrays int32
	// marks says where the marks of inputs without a real number are, or is 0 if there are none (see markTable).
	marks int32
}

// accumulatorSet has all accumulators of one group state.
type accumulatorSet struct {
	// inputs is indexed by the number of the input.
	inputs []inputState
	// countedRoom is how many values the accumulators had memory for when the set was last put on the free list. That
	// much of Store.retainedRoom is the set's.
	countedRoom int64
	// records is the number of records in the set. A free set keeps its last number, by which its memory is estimated.
	records int64
}

// widen adds empty states for the fields that have joined since the set was made, so that it has at least width inputs.
func (set *accumulatorSet) widen(plan *planner.Plan, width int) {
	if have := len(set.inputs); have < width {
		set.inputs = append(set.inputs, newInputStates(plan, have, width, 1)...)
	}
}

// inputState is what the values of one input were folded into.
type inputState struct {
	// count is the number of values that were not missing. Values that are folded as texts are not counted.
	count int64
	// keptPerValue is 1 if an accumulator keeps every value for exact quantiles, and 0 otherwise. Each value counts that
	// much against max_samples.
	keptPerValue int32
	// keepsSome is true if an accumulator keeps some of the values: a functions.Track those of a counter or a gauge, or
	// a functions.Collector those of a list.
	keepsSome bool
	// firstValue is the value with the earliest event time, and firstTime is that time. Some operations give this value
	// for a window with too few values. Both are valid only while count is below the spec's StoredMinSample.
	firstTime  int64
	firstValue float64
	// accumulators has one for each kind in plan.KindsOf(input). An index into it is called a slot.
	accumulators []functions.Accumulator
}

// newInputStates returns empty states for the inputs [from, to). It makes that list copies times, one after the other,
// so that many group states get their accumulators from a few allocations.
func newInputStates(plan *planner.Plan, from, to, copies int) []inputState {
	// Count the accumulators of one copy, and make all those of one kind together.
	countByKind := map[functions.Kind]int{}
	perCopy := 0
	for input := from; input < to; input++ {
		for _, kind := range plan.KindsOf(input) {
			countByKind[kind]++
			perCopy++
		}
	}
	unused := map[functions.Kind][]functions.Accumulator{}
	for kind, n := range countByKind {
		unused[kind] = functions.Make(kind, n*copies)
	}

	// Hand them out. The lists of all states are parts of one slice.
	states := make([]inputState, 0, (to-from)*copies)
	accumulators := make([]functions.Accumulator, 0, perCopy*copies)
	for range copies {
		for input := from; input < to; input++ {
			var in inputState
			first := len(accumulators)
			for _, kind := range plan.KindsOf(input) {
				a := unused[kind][0]
				unused[kind] = unused[kind][1:]
				accumulators = append(accumulators, a)
				if kind == functions.Samples { // the accumulator of exact quantiles
					in.keptPerValue = 1
				} else if kind.Carried() { // that of a counter or a gauge, which is a track
					// A track drops the samples that no result depends on, and needs these settings to tell which.
					in.keepsSome = true
					track := a.(functions.Track)
					track.SetMaxGap(plan.MaxGap)
					functions.SetMaxRate(track, plan.MaxRate(input))
					functions.SetModulus(track, plan.Modulus(input))
				} else if kind.Collects() {
					in.keepsSome = true
					a.(functions.Collector).SetLimit(plan.Inputs[input].Limit)
				}
			}
			in.accumulators = accumulators[first:len(accumulators):len(accumulators)]
			states = append(states, in)
		}
	}
	return states
}

// reset empties the state for another window. firstTime and firstValue can stay, since the first new value replaces them.
func (in *inputState) reset() {
	in.count = 0
	for _, a := range in.accumulators {
		a.Reset()
	}
}

// add folds at least one value into all accumulators. No value is missing, and times has their event times.
//
// rests and starts are nil, or have an entry for each value. A rest is what a float64 loses of a large integer, and only
// accumulators that tell such integers apart take it. A start is the time at which a counter was 0, and only the
// accumulators of counters take it. minSample is the spec's StoredMinSample.
func (in *inputState) add(times []int64, values, rests, starts []float64, minSample int64) {
	// The first value is needed only as long as there are too few values.
	if in.count+int64(len(values)) < minSample {
		in.keepEarliest(times, values)
	}
	in.count += int64(len(values))
	for _, a := range in.accumulators {
		if rests != nil {
			if exact, ok := a.(functions.RestAccumulator); ok {
				exact.AddWithRests(values, rests)
				continue
			}
		}
		if starts != nil {
			added := functions.AddStarted(a, times, values, starts)
			if added {
				continue
			}
		}
		a.Add(times, values)
	}
}

// keepEarliest updates firstValue and firstTime with values that are not counted yet. Of equal times, the first wins.
func (in *inputState) keepEarliest(times []int64, values []float64) {
	for i, v := range values {
		isFirstValue := in.count+int64(i) == 0
		if isFirstValue || times[i] < in.firstTime {
			in.firstTime = times[i]
			in.firstValue = v
		}
	}
}

// merge adds the values of another state of the same input, whose records come after those in this one.
func (in *inputState) merge(other *inputState) {
	if other.count > 0 {
		if in.count == 0 || other.firstTime < in.firstTime {
			in.firstTime = other.firstTime
			in.firstValue = other.firstValue
		}
		in.count += other.count
	}
	// The accumulators are merged even if the count is 0, because they may have texts.
	for slot, a := range in.accumulators {
		a.Merge(other.accumulators[slot])
	}
}

// operationValue returns the result of the plan's operation with the index op for a field, or NaN if it has none. The
// plan decides what a field with fewer values than min_sample_size gives. plan.Slots says which of the field's
// accumulators the operation reads.
func operationValue(plan *planner.Plan, in *inputState, op int) float64 {
	return plan.Value(op, in.count, in.firstValue, in.accumulators[plan.Slots[op]])
}
