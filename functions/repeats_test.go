package functions

import (
	"math/rand/v2"
	"testing"
)

// The counts are the same as in a plain list, before and after one of them outgrows its byte, and in later windows.
func TestRepeatsAreLikeAList(t *testing.T) {
	r := rand.New(rand.NewPCG(35, 36))
	var got repeats
	for range 200 {
		got.reset()
		var want [40]int64
		for range r.IntN(100) {
			index := r.IntN(1 + r.IntN(len(want)))
			n := []int64{1, 1, 1, 1, 2, 50, 254, 255, 1 << 40}[r.IntN(1+r.IntN(9))]
			got.add(index, n)
			want[index] += n
			for i := range want {
				if got.of(i) != want[i] {
					t.Fatalf("value %d has the count %d, want %d", i, got.of(i), want[i])
				}
			}
		}
	}
}
