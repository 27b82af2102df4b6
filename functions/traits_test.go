package functions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestEveryFunctionHasDecisions(t *testing.T) {
	for _, f := range All() {
		if f.Traits == (Traits{}) {
			t.Errorf("%s has no traits. Add them to its entry, as traits.go explains", f.Name)
		}
	}
}

// traitRow is a record with the arguments x and y.
type traitRow struct {
	time int64
	x, y float64
}

// drawTraitRows returns a few records with different times and ys. x is often 1, which is true for a condition.
func drawTraitRows(r *rand.Rand) (rows []traitRow) {
	const n = 8
	ys := r.Perm(n)
	for i, second := range r.Perm(n) {
		x := []float64{1, 1, -2.5, 0, 0.75, 4, 9}[r.IntN(7)]
		rows = append(rows, traitRow{time: int64(second) * 1e9, x: x, y: float64(ys[i])})
	}
	return rows
}

// resultOfRows returns the number that a function gives, which is NaN if there is none, and a text of its whole result.
func resultOfRows(f Function, rows []traitRow) (number float64, text string) {
	a := newAccumulator(f.Kind)
	if f.Items != nil {
		a = newCollector(f.Kind, 100)
	}
	for _, row := range rows {
		if f.Takes == ValueAndNumber || f.Takes == TwoNumbers {
			a.(RowAccumulator).AddRows(&Rows{Times: []int64{row.time}, X: []float64{row.x}, Y: []float64{row.y}})
		} else {
			a.Add([]int64{row.time}, []float64{row.x})
		}
	}
	if f.Items != nil {
		return math.NaN(), showItems(f.Items(a))
	}
	number, ok := f.Value(a)
	if !ok {
		number = math.NaN()
	}
	return number, fmt.Sprint(number)
}

// The functions of series and of the window itself do not read their results from records alone, so they are left out.
func TestDecisionsAreTrue(t *testing.T) {
	for _, f := range slices.Concat(valued(), lists) {
		decided := f.Traits
		r := rand.New(rand.NewPCG(1, 2))
		ignoresRepeats := true
		for range 50 {
			rows := drawTraitRows(r)
			after, once := resultOfRows(f, rows)
			_, twice := resultOfRows(f, slices.Concat(rows, rows[:3]))
			ignoresRepeats = ignoresRepeats && once == twice

			before, _ := resultOfRows(f, rows[:1+r.IntN(len(rows)-1)])
			turnsBack := float64(decided.Trend)*(after-before) < 0
			if turnsBack {
				t.Fatalf("%s goes from %v to %v, against its Trend", f.Name, before, after)
			}
			if decided.Result == Whole && after != math.Trunc(after) {
				t.Fatalf("%s gives %v, which is not Whole", f.Name, after)
			}
		}
		if isIgnored := decided.Repeats == Ignored; isIgnored != ignoresRepeats {
			t.Errorf("%s ignores repeated records: %t, but its entry says %t", f.Name, ignoresRepeats, isIgnored)
		}
	}
}
