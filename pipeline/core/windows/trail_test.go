package windows

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// In whatever order samples come, a trail has the first values, and the times of their changes.
func TestTrailInAnyOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 2000 {
		values := make([]float64, 1+r.IntN(40))
		var changes []int64
		for i := range values {
			if values[i] = float64(i); i > 0 && r.IntN(3) > 0 {
				values[i] = values[i-1]
			} else {
				changes = append(changes, int64(i))
			}
		}
		var got trail
		for _, i := range r.Perm(len(values)) {
			got.add(int64(i), values[i])
		}
		want := slices.Compact(slices.Clone(values))
		if !slices.Equal(got.values(), want[:min(len(want), maxPlateaus)]) {
			t.Fatalf("%v gives %v", values, got.plateaus)
		}
		for i, run := range got.plateaus {
			if run.first != changes[i] || run.second <= run.first {
				t.Fatalf("%v gives %v", values, got.plateaus)
			}
		}
	}
}

func TestTrailOfAGlitchInAnotherPartition(t *testing.T) {
	var got trail
	for _, sample := range [][2]int64{{1, 7}, {2, 7}, {5, 7}, {3, 0}} {
		got.add(sample[0], float64(sample[1]))
	}
	if !slices.Equal(got.values(), []float64{7, 0, 7}) || got.plateaus[2].first != 5 {
		t.Errorf("got %v", got.plateaus)
	}
}
