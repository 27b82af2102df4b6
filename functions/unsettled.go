package functions

import (
	"math"
	"slices"
)

// This file says how long the rule of steps.go depends on samples that are not known, as at the start of a backfill.

// Unsettled tells a reader that starts in the middle of a counter's history, such as a backfill, whether it has to read
// further back. Whether a drop is a reset or a glitch depends on earlier samples, so the first steps may be counted
// differently without them.
//
// values are the first known values of the counter, each different from the one before. modulus is 0
// unless the counter wraps around. last is the index of the last
// value whose step could count differently if earlier samples were known, or 0 if there is none. settled reports that
// no step after the given values can be affected.
//
// Any level can outlast large drops. After the first other change, the level is one of that step's two values, or there
// is none. Unsettled follows the rule from all three possibilities until they agree. For a counter with max_rate, the
// answer is only an estimate: it covers a glitch that has lasted for a while, but not a long run of refused steps or of
// false readings that keep counting.
func Unsettled(values []float64, modulus float64) (last int, settled bool) {
	l := counterLimits{modulus: modulus}
	var states []CounterState
	for i := 1; i < len(values) && len(states) != 1; i++ {
		before, value := values[i-1], values[i]
		if states == nil {
			states = l.possibleStates(before, value)
			if l.mayBeLevel(value) {
				last = i
			}
			continue
		}
		first := states[0].step(before, value, 0, l).counts(before, value)
		for k := 1; k < len(states); k++ {
			if states[k].step(before, value, 0, l).counts(before, value) != first {
				last = i
			}
		}
		states = distinctLevels(states)
	}
	return last, len(states) == 1
}

// possibleStates returns the states that a counter with an unknown history can have after changing from before to
// value, or nil if it can have any level.
func (l counterLimits) possibleStates(before, value float64) []CounterState {
	if isSteady(before, value) {
		return []CounterState{{level: value, anchor: value}}
	}
	if value < before {
		return nil
	}
	states := []CounterState{{level: math.NaN()}}
	for _, level := range []float64{before, value} {
		if l.mayBeLevel(level) {
			states = append(states, CounterState{level: level, anchor: level})
		}
	}
	return states
}

// mayBeLevel reports whether v could be at or near the level of a counter, which is a value reached by a small relative
// change. A counter of integers changes by at least 1, so an integer qualifies only if it is large enough. With a
// modulus, any value from which the counter wraps or leaps becomes its level.
func (l counterLimits) mayBeLevel(v float64) bool {
	return l.modulus > 0 || v >= 1/near || v != math.Trunc(v)
}

func distinctLevels(states []CounterState) (distinct []CounterState) {
	for _, s := range states {
		if !slices.ContainsFunc(distinct, func(o CounterState) bool { return math.Float64bits(o.level) == math.Float64bits(s.level) }) {
			distinct = append(distinct, s)
		}
	}
	return distinct
}
