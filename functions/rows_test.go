package functions

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// foldRows folds rows in up to four partitions, each cut at random, and merges these.
func foldRows(r *rand.Rand, kind Kind, rows Rows, ends []int) Accumulator {
	all, from := newAccumulator(kind), 0
	for _, end := range append(slices.Clone(ends), len(rows.Times)) {
		a := newAccumulator(kind).(RowAccumulator)
		for from < end {
			to := from + r.IntN(end-from+1)
			a.AddRows(&Rows{
				Times: rows.Times[from:to], X: rows.X[from:to], Strings: part(rows.Strings, from, to), Y: part(rows.Y, from, to),
				XRests: part(rows.XRests, from, to), YRests: part(rows.YRests, from, to),
			})
			from = to
		}
		all.Merge(a)
	}
	return all
}

func part[T any](column []T, from, to int) []T {
	if column == nil {
		return nil
	}
	return column[from:to]
}

// mixedRows draws rows with many ties. One of the strings has the bytes of the number 0.
func mixedRows(r *rand.Rand) Rows {
	rows := Rows{Times: randomTimes(r, r.IntN(30))}
	strings := r.IntN(4)
	for range rows.Times {
		x, text := float64(r.IntN(3)), []byte(nil)
		if r.IntN(3) < strings {
			x, text = math.NaN(), []byte([]string{"", "0012", "12", "full", "\x00\x00\x00\x00\x00\x00\x00\x00"}[r.IntN(5)])
		}
		rows.X, rows.Strings = append(rows.X, x), append(rows.Strings, text)
		rows.Y = append(rows.Y, []float64{math.Inf(-1), 0, math.Copysign(0, -1), 0x1p60}[r.IntN(4)])
		rows.YRests = append(rows.YRests, float64(r.IntN(2)))
	}
	return rows
}

// shown writes values so that their order is that of mode.
func shown(x float64, text []byte) string {
	if text != nil {
		return "string " + string(text)
	}
	return fmt.Sprint("number ", x)
}

// twinsOfRows sort the rows, and take the first.
func twinsOfRows(rows Rows) map[string]string {
	var order []int
	have := map[string]int{}
	value := func(i int) string { return shown(rows.X[i], rows.Strings[i]) }
	for i := range rows.Times {
		order = append(order, i)
		have[value(i)]++
	}
	least := func(by func(i, j int) int) string {
		if len(order) == 0 {
			return shown(math.NaN(), nil)
		}
		return value(slices.MinFunc(order, by))
	}
	early := func(i, j int) int { return cmp.Or(cmp.Compare(rows.Times[i], rows.Times[j]), i-j) }
	byY := func(i, j int) int {
		return cmp.Or(cmp.Compare(rows.Y[i], rows.Y[j]), cmp.Compare(rows.YRests[i], rows.YRests[j]))
	}
	return map[string]string{
		"first":                 least(early),
		"last":                  least(func(i, j int) int { return early(j, i) }),
		"min_by":                least(func(i, j int) int { return cmp.Or(byY(i, j), early(i, j)) }),
		"max_by":                least(func(i, j int) int { return cmp.Or(byY(j, i), early(i, j)) }),
		"mode":                  least(func(i, j int) int { return cmp.Or(have[value(j)]-have[value(i)], cmp.Compare(value(i), value(j))) }),
		"approx_count_distinct": shown(float64(len(have)), nil),
	}
}

func TestNumbersAndStringsInAnyMix(t *testing.T) {
	r := rand.New(rand.NewPCG(31, 32))
	for range testsize.Rounds(500, 20_000) {
		rows := mixedRows(r)
		for name, want := range twinsOfRows(rows) {
			f, _ := Lookup(name)
			a := foldRows(r, f.TextKind, rows, randomEnds(r, len(rows.Times)))
			v, ok := f.Value(a)
			var text []byte
			if f.Text != nil {
				text = f.Text(a)
			}
			if got := shown(v, text); got != want || ok && text != nil {
				t.Fatalf("%s of %v: %q, %v; want %q", name, rows, got, ok, want)
			}
			if a.Reset(); f.Text != nil && f.Text(a) != nil {
				t.Fatalf("%s gives %q after Reset", name, f.Text(a))
			}
		}
	}
}

// The memory of rows is used again for the next batch.
func TestStringsAreCopied(t *testing.T) {
	for _, f := range All() {
		if f.Text == nil {
			continue
		}
		a, text := newAccumulator(f.TextKind).(RowAccumulator), []byte("open")
		a.AddRows(&Rows{Times: []int64{1}, X: []float64{math.NaN()}, Strings: [][]byte{text}, Y: []float64{1}})
		if copy(text, "shut"); string(f.Text(a)) != "open" {
			t.Errorf("%s gives %q", f.Name, f.Text(a))
		}
	}
}

// products is n times the sum of the products of two columns' differences from their means.
func products(xs, ys []*big.Float) *big.Float {
	x, y, xy := zero(), zero(), zero()
	for i := range xs {
		x.Add(x, xs[i])
		y.Add(y, ys[i])
		xy.Add(xy, zero().Mul(xs[i], ys[i]))
	}
	return xy.Sub(xy.Mul(xy, exact(float64(len(xs)))), x.Mul(x, y))
}

func exactly(values []float64) (all []*big.Float) {
	for _, x := range values {
		all = append(all, exact(x))
	}
	return all
}

// twinSlope gives as the size the slope that a perfect correlation would have.
func twinSlope(w window) answer {
	var ts []*big.Float
	for _, t := range w.times {
		ts = append(ts, zero().SetInt64(t))
	}
	xs, tt := exactly(w.values), products(ts, ts)
	if tt.Sign() == 0 {
		return answer{}
	}
	slope, size := zero().Quo(products(xs, ts), tt), root(plain(zero().Quo(products(xs, xs), tt))).value
	return answer{slope.Mul(slope, exact(1e9)), size.Mul(size, exact(1e9))}
}

func twinCorr(x, y []float64) answer {
	xs, ys := exactly(x), exactly(y)
	both := zero().Mul(products(xs, xs), products(ys, ys))
	if both.Sign() == 0 {
		return answer{}
	}
	return answer{zero().Quo(products(xs, ys), root(plain(both)).value), exact(1)}
}

func TestCorrelationAgainstExactArithmetic(t *testing.T) {
	r := rand.New(rand.NewPCG(33, 34))
	f, _ := Lookup("corr")
	for range testsize.Rounds(400, 20_000) {
		w, source := randomWindow(r), sources[r.IntN(len(sources))]
		rows := Rows{Times: w.times, X: w.values, Y: make([]float64, len(w.values))}
		for i := range rows.Y {
			rows.Y[i] = source(r, i)
		}
		ends := randomEnds(r, len(w.values))
		a, b := foldRows(r, f.Kind, rows, ends), foldRows(r, f.Kind, rows, ends)
		got, ok := f.Value(a)
		if err := new(worst).hold("corr", got, ok, twinCorr(rows.X, rows.Y)); err != nil || snapshot(a) != snapshot(b) {
			t.Fatalf("%v, parts to %v: %v\n%s\n%s", rows, ends, err, snapshot(a), snapshot(b))
		}
	}
}

func TestTrendsOfInfinitiesHaveNoValue(t *testing.T) {
	r := rand.New(rand.NewPCG(35, 36))
	for at := range 4 {
		rows := Rows{Times: []int64{1, 2, 3, 4}, X: []float64{1, 2, 4, 8}, Y: []float64{1, 2, 3, 5}}
		rows.Y[at] = math.Inf(1)
		corr, hasCorr := foldRows(r, Comoments, rows, []int{1, 3}).(*comoments).corr()
		slope, hasSlope := foldParts(r, Comoments, window{rows.Times, rows.Y}, []int{1, 3}).(*comoments).slope()
		if hasCorr || hasSlope {
			t.Errorf("%v: corr %v, slope %v", rows.Y, corr, slope)
		}
	}
}
