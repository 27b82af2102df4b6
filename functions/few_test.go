package functions

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/testsize"
)

// Few gives the same bits as accumulators, for values of every size that lie close together or
// apart, and whatever it computed before.
func TestFewIsExact(t *testing.T) {
	var wanted []Function
	for _, f := range table {
		if f.Operation && (f.Kind == Tally || f.Kind == Moments || f.Kind == Extent) {
			wanted = append(wanted, f)
		}
	}
	r := rand.New(rand.NewPCG(9, 10))
	special := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), math.MaxFloat64, math.SmallestNonzeroFloat64}
	every, sumsAlone := NewFew(wanted), NewFew(sumsAndMeans)
	for range testsize.Rounds(500, 20_000) {
		rows, columns := 1+r.IntN(20), 1+r.IntN(2*together)
		var values []float64
		for range columns {
			size, offset := math.Ldexp(1, r.IntN(2000)-1000), r.NormFloat64()*float64(r.IntN(30))
			for range rows {
				v := size * (offset + r.NormFloat64())
				if r.IntN(200) == 0 {
					v = special[r.IntN(len(special))]
				}
				values = append(values, v)
			}
		}
		all, sums := every.Append(nil, values, rows), sumsAlone.Append(nil, values, rows)
		for ; len(values) > 0; values = values[rows:] {
			checkFew(t, wanted, values[:rows], all[:len(wanted)])
			checkFew(t, sumsAndMeans, values[:rows], sums[:len(sumsAndMeans)])
			all, sums = all[len(wanted):], sums[len(sumsAndMeans):]
		}
	}
	if NewFew([]Function{quantiles[0]}) != nil {
		t.Error("a median is computed of sums")
	}
}

// checkFew compares results with those of accumulators.
func checkFew(t *testing.T, functions []Function, values, got []float64) {
	t.Helper()
	for i, f := range functions {
		a := New(f.Kind)
		a.Add(make([]int64, len(values)), values)
		want, ok := f.Value(a)
		if !ok {
			want = math.NaN()
		}
		if math.Float64bits(got[i]) != math.Float64bits(want) && !(got[i] != got[i] && want != want) {
			t.Fatalf("%s of %v is %v, want %v", f.Name, values, got[i], want)
		}
	}
}
