package functions

import (
	"math/rand/v2"
	"testing"
)

// Vector code gives the same halves as the portable code. Results alone seldom show a wrong low half.
func TestLanesAgree(t *testing.T) {
	const rows = 5
	r, fast := rand.New(rand.NewPCG(3, 4)), fastest()
	steps := map[string][2]step{
		"plus": {fast.plus, portable.plus}, "minus": {fast.minus, portable.minus}, "times": {fast.times, portable.times},
		"over": {fast.over, portable.over}, "sqrt": {fast.sqrt, portable.sqrt},
	}
	for range 100 {
		values := make([]float64, rows*FewColumns)
		for i := range values {
			values[i] = r.NormFloat64() * r.ExpFloat64()
		}
		var got, want summary
		fast.fold(&got, values, rows, FewColumns, FewColumns)
		portable.fold(&want, values, rows, FewColumns, FewColumns)
		if got != want {
			t.Fatalf("fold gives %v, want %v", got, want)
		}
		for name, both := range steps {
			var results [2]pairs
			for i, s := range both {
				s(&results[i], &want.s2, &want.s1, FewColumns)
			}
			if results[0] != results[1] {
				t.Fatalf("%s gives %v, want %v", name, results[0], results[1])
			}
		}
	}
}

// What lies beyond the columns reaches no lane.
func TestLanesReadOnlyTheirColumns(t *testing.T) {
	for columns := 1; columns < FewColumns; columns++ {
		var values lanes
		for i := columns; i < len(values); i++ {
			values[i] = 7
		}
		var got summary
		if fastest().fold(&got, values[:columns], 1, columns, columns); got.greatest != (lanes{}) {
			t.Errorf("%d columns of 0 give %v", columns, got.greatest)
		}
	}
}
