package simulation

import (
	"slices"
	"testing"
)

// TestAgain checks that a run goes through the same states when its choices are given
// again. So a run that goes round for ever does so again, within the same number of
// events.
func TestAgain(t *testing.T) {
	for i := range smalls {
		m := &smalls[i]
		within := Bound{Faults: 2, Switches: Any}
		once := m.trial()
		once.every.bound, once.every.pick = within, byChance(uint64(i), 10)
		first := states(once)
		again := states(m.trialOf(within, once.every.digits()))
		if len(first) < 10 || !slices.Equal(first, again) {
			t.Errorf("%s: a run of %d states, again of %d", m.name, len(first), len(again))
		}
	}
}

// states plays a run and returns the states that it reaches.
func states(tr *trial) (all []step) {
	tr.every.met = func(at step) { all = append(all, at) }
	tr.run(nil)
	return all
}

// byChance returns a function that picks one of n options. In percent of all cases it
// picks any option, otherwise the first.
func byChance(seed uint64, percent int) func(n int) int {
	d := newDice(seed, 3)
	return func(n int) int {
		if d.chance(percent) {
			return d.IntN(n)
		}
		return 0
	}
}
