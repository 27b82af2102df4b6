package windows

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestCountPresent(t *testing.T) {
	r := rand.New(rand.NewPCG(59, 3))
	choices := []float64{1, -2, 0, math.MaxFloat64, math.Inf(1), math.Inf(-1), nan}
	for round := range 500 {
		values := make([]float64, r.IntN(40))
		for i := range values {
			values[i] = choices[r.IntN(1+round%len(choices))]
		}
		if got, want := countPresent(values), len(slices.DeleteFunc(slices.Clone(values), math.IsNaN)); got != int64(want) {
			t.Fatalf("%v has %d values, want %d", values, got, want)
		}
	}
}
