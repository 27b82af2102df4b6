package functions

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// stepCounts returns what each step of a counter counts, by the index of its end.
func stepCounts(values []float64, l counterLimits) []float64 {
	state, counts := CounterState{level: math.NaN()}, make([]float64, len(values))
	for i := 1; i < len(values); i++ {
		counts[i] = state.step(values[i-1], values[i], 0, l).counts(values[i-1], values[i])
	}
	return counts
}

// Wherever a series is cut, the steps after the unsettled ones count as they do in the whole series.
func TestSettledStepsNeedNoEarlierSamples(t *testing.T) {
	r, settledOnes, rounds := rand.New(rand.NewPCG(4, 4)), 0, testsize.Rounds(20_000, 500_000)
	for range rounds {
		values, level := []float64(nil), float64([]int{3, 45, 100, 5000}[r.IntN(4)])
		for range 24 {
			level += float64(r.IntN(3))
			values = append(values, []float64{level, level, level, level - 1, 0, 0, 2, level + 9, 3 * level, math.Floor(level * 0.97)}[r.IntN(10)])
		}
		values = slices.Compact(values)
		cut := r.IntN(len(values))
		known := values[cut:min(cut+8, len(values))]
		last, settled := Unsettled(known, 0)
		whole, part := stepCounts(values, counterLimits{})[cut:], stepCounts(values[cut:], counterLimits{})
		if settled {
			settledOnes++
		} else {
			whole, part = whole[:len(known)], part[:len(known)]
		}
		if !slices.Equal(whole[last+1:], part[last+1:]) {
			t.Fatalf("%v cut at %d is said to be settled after %d, but counts %v instead of %v", values, cut, last, part, whole)
		}
	}
	if settledOnes < rounds/2 {
		t.Errorf("only %d of %d settle", settledOnes, rounds)
	}
}
