package functions

import (
	"math"
	"slices"
)

// This file says how long the rules of steps.go depend on samples that are not known, as at the start of a backfill.

// Unsettled tells a reader that starts in the middle of a counter's history, such as a backfill, whether it has to read
// further back. Whether a drop is a reset or a glitch depends on earlier samples, so the first steps may be counted
// differently without them.
//
// values are the first known values of the counter, each different from the one before. last is the index of the last
// value whose step could count differently if earlier samples were known, or 0 if there is none. settled reports that
// no step after the given values can be affected.
//
// After the first change, the level that the rules remember is one of the first two values, or there is none. Unsettled
// follows the rules from all three possibilities until they agree. For a counter with max_rate, the answer is only an
// estimate: it covers a glitch that has lasted for a while, but not the return to a meter that was replaced long ago.
func Unsettled(values []float64) (last int, settled bool) {
	if len(values) < 2 {
		return 0, false
	}
	states := possibleStates(values[0], values[1])
	if mayBeLevel(values[1]) {
		last = 1
	}
	for i := 2; i < len(values) && len(states) > 1; i++ {
		first := states[0].guess(values[i-1], values[i])
		for k := 1; k < len(states); k++ {
			if states[k].guess(values[i-1], values[i]) != first {
				last = i
			}
		}
		states = distinctLevels(states)
	}
	return last, len(states) == 1
}

// possibleStates returns the states that a counter with an unknown history can have after changing from before to
// value.
func possibleStates(before, value float64) []CounterState {
	if rise := value - before; 0 < rise && rise < smallChange*value {
		return []CounterState{{changed: true, level: value}}
	}
	states := []CounterState{{changed: true, level: math.NaN()}}
	for _, level := range []float64{before, value} {
		if mayBeLevel(level) {
			states = append(states, CounterState{changed: true, level: level})
		}
	}
	return states
}

// mayBeLevel reports whether v could be at or near the level of a counter, which is a value reached by a small relative
// change. A counter of integers changes by at least 1, so an integer qualifies only if it is large enough.
func mayBeLevel(v float64) bool { return v >= (1-2*smallChange)*leastLevel || v != math.Trunc(v) }

func distinctLevels(states []CounterState) (distinct []CounterState) {
	for _, s := range states {
		if !slices.ContainsFunc(distinct, func(o CounterState) bool { return math.Float64bits(o.level) == math.Float64bits(s.level) }) {
			distinct = append(distinct, s)
		}
	}
	return distinct
}
