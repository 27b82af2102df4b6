package declared

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file adds arrays to the schedules. The sums of a result show which rows it has (sums_test.go), and the judge computes
// each position and the length of its arrays from these rows.

const (
	arraysCompared = "results of arrays"
	arraysOfMany   = "results of arrays with more rows than are kept without accumulators"
)

func TestSchedulesWithArrays(t *testing.T) {
	var counted figures
	defer counted.print()
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(10, 300),
		Events: seeds.From(100, arraysCompared, arraysOfMany, "kills", "deploys"),
		Play: func(run *seeds.Schedule) error {
			s := draw(run, false, &counted)
			s.drawArrays(dice{rand.New(rand.NewPCG(run.Seed, 30))})
			return s.playAndJudge()
		},
	})
}

// arrays has the settings fields and operations by version. They are empty in a schedule without arrays.
type arrays struct {
	selected, operations [2][]string
}

func (w *world) drawArrays(d dice) {
	some := func(all ...string) []string {
		d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		return all[:1+d.IntN(len(all))]
	}
	for version := range 2 {
		w.selected[version] = some("u[:]", "u[*]", "v[:]", "v[*]")
		w.operations[version] = some("count", "sum", "max", "median")
	}
	if w.within > 0 || d.oneIn(2) { // The duplicates of unique have been marked already.
		return
	}
	w.several = true
	for _, id := range w.ids {
		for i := range w.logs[id] {
			if r := &w.logs[id][i]; r.rows != nil && !r.future && !r.straggler && d.oneIn(30) {
				r.addRows(d, 40+d.IntN(120))
			}
		}
	}
}

// addRows adds rows with the time and the group of the first one.
func (r *record) addRows(d dice, n int) {
	for range n {
		r.rows = append(r.rows, row{at: r.rows[0].at, group: r.rows[0].group, x: float64(d.Int64N(1 << 36))})
	}
}

func (a *arrays) applyArrays(p *spec.Pipeline, version int) {
	if a.selected[version] != nil {
		p.Sources[0].Fields = a.selected[version]
		p.Operations = a.operations[version]
	}
}

// array returns the elements that a row has in an array, which follow from its random x. It returns nil if that is absent.
func (r row) array(name string) []float64 {
	d := dice{rand.New(rand.NewPCG(math.Float64bits(r.x), uint64(name[0])))}
	if d.oneIn(3) {
		return nil
	}
	elements := make([]float64, []int{0, 1, 3, 3, 3, 17, 35}[d.IntN(7)])
	for i := range elements {
		elements[i] = float64(d.IntN(2000) - 1000)
		if d.oneIn(5) {
			elements[i] = math.NaN()
		}
	}
	return elements
}

// column returns what a row has in the column of an array.
func (r row) column(c stream.Column) (encoded []byte) {
	for _, v := range r.array(strings.TrimSuffix(c.Path, stream.Every)) {
		encoded = stream.AppendElementNumber(encoded, v)
	}
	return encoded
}

// addArrays adds arrays to a layout in the order in which some records show them, which differs from worker to worker.
func (b *broker) addArrays(l *planner.Layout, records []record) {
	listed := b.plan.ListedArrays(0)
	for _, rec := range records {
		for _, r := range rec.rows {
			for _, f := range listed {
				if r.array(f.ArrayPath()) == nil {
					continue
				}
				if err := l.Add(f); err != nil {
					panic(err)
				}
			}
		}
	}
}

// checkArrays compares the arrays in the results of a span with the rows that have counted in it.
func (v *verdict) checkArrays(results []written) error {
	for _, r := range results {
		isOfOtherGroup := func(o row) bool { return v.maxGroups > 0 && o.group != v.groupOf(r) }
		rows := slices.DeleteFunc(slices.Clone(v.countedRows), isOfOtherGroup)
		for _, item := range v.selected[r.version] {
			positions := valuesByPosition(item, rows)
			for i, op := range v.operations[r.version] {
				var want []float64
				for _, values := range positions {
					want = append(want, operation(op, values))
				}
				got := r.valuesOf(item, v.operations[r.version], i)
				if slices.Compare(got, want) != 0 { // Compare takes NaN for equal to itself.
					return fmt.Errorf("%s of %s in %s is %v, want %v", op, item, r.Key, got, want)
				}
			}
			v.seen[arraysCompared]++
			if len(rows) > 250 {
				v.seen[arraysOfMany]++
			}
		}
	}
	return nil
}

// valuesByPosition returns the values that some rows have at each position of an item with [:], or all in one list for [*].
func valuesByPosition(item string, rows []row) (positions [][]float64) {
	name, form, _ := strings.Cut(item, "[")
	for _, r := range rows {
		for i, v := range r.array(name) {
			if i == len(positions) {
				positions = append(positions, nil)
			}
			if !math.IsNaN(v) {
				positions[i] = append(positions[i], v)
			}
		}
	}
	if form == "*]" {
		return [][]float64{slices.Concat(positions...)}
	}
	return positions
}

// operation is exact, because the values are whole numbers.
func operation(op string, values []float64) float64 {
	n := len(values)
	sorted := slices.Sorted(slices.Values(values))
	switch {
	case op == "count":
		return float64(n)
	case n == 0:
		return math.NaN()
	case op == "max":
		return sorted[n-1]
	case op == "median":
		return (sorted[(n-1)/2] + sorted[n/2]) / 2
	}
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum
}

// valuesOf returns what a result has for an item of fields and one of the operations: an array for [:], and one value for [*].
func (r *written) valuesOf(item string, operations []string, op int) []float64 {
	field := slices.IndexFunc(r.fields, func(f stream.Field) bool { return f.Path == item })
	place := field*len(operations) + op
	switch {
	case !stream.HasEvery(item):
		return r.Result.ArrayAt(0, place)
	case field < 0 || place >= len(r.Fields[0]): // The worker had not met the array.
		return []float64{operation(operations[op], nil)}
	}
	return r.Fields[0][place:][:1]
}
