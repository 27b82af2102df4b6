package functions

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// eachArithmetic runs a test with the portable arithmetic, and with that of this processor.
func eachArithmetic(t *testing.T, test func(t *testing.T, few *Few, functions []Function)) {
	t.Helper()
	functions := slices.DeleteFunc(slices.Clone(table), func(f Function) bool { return f.ofFew == nil })
	functions = append(functions, lookUp("p1", "p25", "p50", "p999")...)
	for name, a := range map[string]*arithmetic{"portable": &portable, "fastest": fastest()} {
		few := NewFew(functions)
		few.arithmetic = a
		t.Run(name, func(t *testing.T) { test(t, few, functions) })
	}
}

// Few gives the same bits as accumulators, whatever it computed before, and whatever lies beside
// its columns. It leaves out exactly the columns that have a value of an extreme size.
func TestFewIsExact(t *testing.T) {
	eachArithmetic(t, func(t *testing.T, few *Few, functions []Function) {
		r, got := rand.New(rand.NewPCG(9, 10)), make([]float64, FewColumns*len(functions))
		for round := range testsize.Rounds(2000, 40_000) {
			rows, n := 1+r.IntN(20), 1+r.IntN(FewColumns)
			if round < 600 {
				rows = 1 + round/2
			}
			stride := n + r.IntN(3)
			values, present := randomRows(r, rows, stride)
			parts := []int{rows}
			if round%2 == 1 {
				parts = randomParts(r, rows)
			}
			few.Compute(got, values, parts, stride, n)
			for i, column := range present[:n] {
				if slices.ContainsFunc(column, func(v float64) bool { return v != 0 && math.Abs(v) < 0x1p-340 || math.Abs(v) > 0x1p449 }) {
					column = nil
				}
				if few.Count(i) != len(column) {
					t.Fatalf("%v counts as %d values, want %d", present[i], few.Count(i), len(column))
				}
				if len(column) > 0 {
					checkFew(t, functions, partsOfColumn(values[i:], parts, stride), got[i*len(functions):])
				}
			}
		}
	})
}

func TestFewRefusesOtherFunctions(t *testing.T) {
	if last, _ := Lookup("last"); NewFew([]Function{sumsAndMeans[0], last}) != nil {
		t.Error("the last value is computed without event times")
	}
}

// randomParts divides a number of rows.
func randomParts(r *rand.Rand, rows int) (parts []int) {
	for rows > 0 {
		n := 1 + r.IntN(rows)
		parts = append(parts, n)
		rows -= n
	}
	return parts
}

// partsOfColumn returns the values of the first column that are not missing, for each part.
func partsOfColumn(values []float64, parts []int, stride int) [][]float64 {
	present := make([][]float64, len(parts))
	at := 0
	for i, rows := range parts {
		for range rows {
			if !math.IsNaN(values[at]) {
				present[i] = append(present[i], values[at])
			}
			at += stride
		}
	}
	return present
}

// The network sorts every number of rows that it is given, and puts missing values last.
func TestNetworkSorts(t *testing.T) {
	eachArithmetic(t, func(t *testing.T, few *Few, _ []Function) {
		r := rand.New(rand.NewPCG(1, 2))
		for rows := 1; rows <= maxNetworkRows; rows++ {
			columns := 1 + r.IntN(FewColumns)
			values, present := randomRows(r, rows, columns)
			got := few.sort(nil, values, rows, columns, columns)
			for column, want := range present {
				slices.SortFunc(want, func(a, b float64) int { return cmp.Compare(keyOf(a), keyOf(b)) })
				for i, v := range want {
					if math.Float64bits(got.at(i, column)) != math.Float64bits(v) {
						t.Fatalf("of %d rows, the value at %d is %v, want %v", rows, i, got.at(i, column), v)
					}
				}
			}
		}
	})
}

// randomRows gives rows of values, and for each column the values that are not missing.
func randomRows(r *rand.Rand, rows, stride int) (values []float64, present [][]float64) {
	values, present = make([]float64, rows*stride), make([][]float64, stride)
	for i := range present {
		next, gaps := randomSignal(r), r.IntN(3)
		for row := range rows {
			v := math.NaN()
			if r.IntN(3) >= gaps {
				v = next()
				present[i] = append(present[i], v)
			}
			values[row*stride+i] = v
		}
	}
	return values, present
}

// randomSignal gives values that lie close together or far apart, repeat, cancel, or touch a limit.
func randomSignal(r *rand.Rand) func() float64 {
	edges := []float64{
		0, 1, 0.1, 0x1p-340, math.Nextafter(0x1p-340, 1), math.Nextafter(0x1p-340, 0), 0x1p449, math.Nextafter(0x1p449, 0),
		math.Nextafter(0x1p449, math.Inf(1)), math.Inf(1), math.MaxFloat64, math.SmallestNonzeroFloat64,
	}
	size, offset := math.Ldexp(1, r.IntN(1000)-500), math.Ldexp(r.NormFloat64(), r.IntN(60))
	two := [2]float64{edges[r.IntN(len(edges))], edges[r.IntN(len(edges))]}
	signals := []func() float64{
		func() float64 { return size * (offset + r.NormFloat64()) },
		func() float64 { return size * r.NormFloat64() },
		func() float64 { return math.Ldexp(r.NormFloat64(), r.IntN(200)-100) },
		func() float64 { return math.Round(r.NormFloat64()) },
		func() float64 { return two[r.IntN(2)] },
		func() float64 { return math.Copysign([]float64{1e40, 1e20, 0.1}[r.IntN(3)], r.NormFloat64()) },
		func() float64 { return math.Copysign(two[r.IntN(2)], r.NormFloat64()) },
	}
	return signals[r.IntN(len(signals))]
}

// checkFew compares results with those of accumulators.
func checkFew(t *testing.T, functions []Function, parts [][]float64, got []float64) {
	t.Helper()
	for i, f := range functions {
		a := newAccumulator(f.Kind)
		for _, values := range parts {
			part := newAccumulator(f.Kind)
			part.Add(make([]int64, len(values)), values)
			a.Merge(part)
		}
		want, ok := f.Value(a)
		if !ok {
			want = math.NaN()
		}
		if math.Float64bits(got[i]) != math.Float64bits(want) {
			t.Fatalf("%s of %v is %v, want %v", f.Name, parts, got[i], want)
		}
	}
}

// BenchmarkFew computes count, min, max, mean and stdev of 10 columns with 10 values each.
func BenchmarkFew(b *testing.B) {
	const side, windows = 10, 512 // enough windows that a processor cannot learn their branches
	r, values := rand.New(rand.NewPCG(1, 1)), make([]float64, windows*side*side)
	for i := range values {
		values[i] = 20 + r.Float64()
	}
	few := NewFew([]Function{counts[0], extremes[0], extremes[1], sumsAndMeans[1], deviations[0]})
	dst := make([]float64, side*len(few.reads))
	for name, a := range map[string]*arithmetic{"portable": &portable, "fastest": fastest()} {
		few.arithmetic = a
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				few.Compute(dst, values[i%windows*side*side:], []int{side}, side, side)
			}
		})
	}
}
