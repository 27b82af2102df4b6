package windows

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

const (
	wave = "wave[*]"
	// longestWave needs three tiles, of which the last is not full.
	longestWave = 2*functions.FewColumns + 3
)

// arrayPlan compiles a plan that aggregates the array wave in both ways, and the number v0.
func arrayPlan(t testing.TB, change func(*spec.Pipeline)) *planner.Plan {
	t.Helper()
	return testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Sources[0].Fields = []string{"v0", "wave[:]", wave}
		p.Operations = seven
		p.MinSample = 1
		if change != nil {
			change(p)
		}
	})
}

// drawArraySpec draws the operations and the windows of a plan.
func drawArraySpec(r *rand.Rand) func(*spec.Pipeline) {
	anyOperations := slices.DeleteFunc(functions.Operations(), func(name string) bool {
		fn, _ := functions.Lookup(name)
		return fn.Kind.Carried() || name != "count" && r.IntN(2) == 0
	})
	operations := [][]string{seven, testkit.FirstWork, anyOperations}[r.IntN(3)]
	minSample := 1 + r.IntN(2)*r.IntN(4)
	smallSample := []spec.SmallSample{spec.FirstValue, spec.NullValue}[r.IntN(2)]
	size := time.Duration(1+2*r.IntN(2)) * time.Second
	groups := []string{"key"}[:r.IntN(2)]
	return func(p *spec.Pipeline) {
		p.Operations = operations
		p.MinSample = minSample
		p.SmallSample = smallSample
		p.Window = spec.Window{Size: size, Advance: time.Second}
		p.GroupBy = groups
	}
}

// drawWaves draws n records in one second. Each also has its elements as the numbers e0, e1 and so on.
func drawWaves(r *rand.Rand, n int, second int64) (events []testkit.Event) {
	values := [][]float64{
		{-1.5, 0, 0.1, 2, 3, 1e6 + 0.3, 7.25},
		{1, 2, nan, nan},
		{-1, 0.3, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, nan, math.Inf(1), math.Inf(-1), 1e-200},
		{1 << 60, 1 << 61},
	}[r.IntN(4)]
	longest := r.IntN(longestWave + 1)
	for range n {
		e := testkit.Event{
			At: second*1e9 + r.Int64N(10)*1e8, Numbers: map[string]float64{"key": float64(r.IntN(2)), "v0": r.NormFloat64()},
			Rests: map[string]float64{}, Arrays: map[string][]float64{}, ArrayRests: map[string][]float64{},
		}
		for i := range r.IntN(longest + 1) {
			v := values[r.IntN(len(values))]
			rest := 0.0
			if v >= 1<<60 && v <= 1<<61 {
				rest = float64(r.IntN(3))
			}
			e.Arrays[wave] = append(e.Arrays[wave], v)
			e.ArrayRests[wave] = append(e.ArrayRests[wave], rest)
			e.Numbers[fmt.Sprint("e", i)] = v
			e.Rests[fmt.Sprint("e", i)] = rest
		}
		events = append(events, e)
	}
	return events
}

// closeAll returns the results of all windows. fields are those of the records, as testkit.BatchOf takes them.
func (f *filled) closeAll(fields ...string) []stream.Result {
	layout := testkit.BatchOf(f.states.plan, f.panes[0].ID, 0, nil, fields...).Fields
	f.states.ResetResults()
	f.states.Emit(f.panes, Emission{Fields: [][]stream.Field{layout}}, f.saved, math.MaxInt64/2, math.MaxInt)
	f.states.Compute(len(f.states.Results()))
	return f.states.Results()
}

func nearlyEqual(a, b float64) bool {
	return a == b || missing(a) && missing(b) || math.Abs(a-b) <= 1e-12*math.Abs(b)
}

// Position i of an array has the results that its element has as a field of its own, and the array is as long as the
// longest one of its window and group.
func TestEachPositionEqualsItsElement(t *testing.T) {
	r := rand.New(rand.NewPCG(57, 1))
	var elements []string
	for i := range longestWave {
		elements = append(elements, fmt.Sprint("e", i))
	}
	compared := 0
	for round := range testsize.Rounds(60, 1000) {
		change := drawArraySpec(r)
		partitions := 1 + r.IntN(3)
		whole := newFilled(arrayPlan(t, change), partitions)
		single := newFilled(testkit.Compiled(t, change), partitions)
		var all []testkit.Event
		for range 1 + r.IntN(8) {
			events := drawWaves(r, 1+r.IntN([]int{2, 20, 300}[round%3]), r.Int64N(3))
			p := r.IntN(partitions)
			whole.add(t, p, events, "v0", wave)
			single.add(t, p, events, elements...)
			all = append(all, events...)
		}
		operations := whole.states.plan.Operations
		wanted := single.closeAll(elements...)
		for k, got := range whole.closeAll("v0", wave) {
			length := 0
			for _, e := range all {
				inGroup := got.Group == nil || got.Key == fmt.Sprintf("[%v]", e.Numbers["key"])
				if inGroup && got.Start <= e.At && e.At < got.End {
					length = max(length, len(e.Arrays[wave]))
				}
			}
			for op, fn := range operations {
				array := got.ArrayAt(0, len(operations)+op)
				if len(array) != length {
					t.Fatalf("round %d: %s has %d positions, want %d", round, fn.Name, len(array), length)
				}
				for i, v := range array {
					if want := wanted[k].Fields[0][i*len(operations)+op]; !nearlyEqual(v, want) {
						t.Fatalf("round %d: %s at %d is %v, want %v", round, fn.Name, i, v, want)
					}
					compared++
				}
			}
		}
	}
	if compared < 10_000 {
		t.Errorf("only %d values were compared", compared)
	}
}

// With a min_sample_size of 1, the operations of wave[*] are the aggregates over wave[*], bit for bit.
func TestAllElementsEqualTheAggregate(t *testing.T) {
	r := rand.New(rand.NewPCG(57, 2))
	for round := range testsize.Rounds(60, 1000) {
		change := drawArraySpec(r)
		plan := arrayPlan(t, func(p *spec.Pipeline) {
			change(p)
			p.MinSample = 1
			for _, op := range p.Operations {
				p.Aggregates = append(p.Aggregates, spec.Named{Name: "of_" + op, Text: op + "(wave[*])"})
			}
		})
		f := newFilled(plan, 1+r.IntN(3))
		for range 1 + r.IntN(8) {
			events := drawWaves(r, 1+r.IntN([]int{2, 20, 300}[round%3]), r.Int64N(3))
			for i := range events {
				events[i].ArrayRests = nil // testkit gives none to the column of the aggregate.
			}
			f.add(t, r.IntN(len(f.panes)), events, "v0", wave)
		}
		for _, result := range f.closeAll("v0", wave) {
			for op, fn := range plan.Operations {
				got := result.Fields[0][2*len(plan.Operations)+op]
				if want := result.Aggregates[op]; canonicalBits(got) != canonicalBits(want) {
					t.Fatalf("round %d: %s is %v, but the aggregate is %v", round, fn.Name, got, want)
				}
			}
		}
	}
}

// For wave[*], min_sample_size counts elements, and not records.
func TestSmallSamplesOfAllElements(t *testing.T) {
	f := newFilled(arrayPlan(t, func(p *spec.Pipeline) {
		p.Operations = []string{"mean"}
		p.MinSample = 3
	}), 1)
	f.add(t, 0, []testkit.Event{waveAt(0, 1, 2, 6), waveAt(1e9, 5, nan, 7)}, "v0", wave)
	results := f.closeAll("v0", wave)
	if got := []float64{results[0].Fields[0][2], results[1].Fields[0][2]}; !slices.Equal(got, []float64{3, 5}) {
		t.Errorf("the means are %v, want 3 of three elements, and the first value 5 of two", got)
	}
}

func waveAt(at int64, values ...float64) testkit.Event {
	return testkit.Event{At: at, Arrays: map[string][]float64{wave: values}}
}

// noise returns n values whose text is as long as that of most measurements.
func noise(n int) []float64 {
	r := rand.New(rand.NewPCG(57, uint64(n)))
	values := make([]float64, n)
	for i := range values {
		values[i] = r.NormFloat64()
	}
	return values
}

// allocatedBy returns how many bytes a function allocates.
func allocatedBy(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Neither the other records of its window nor later windows pay for one long array.
func TestOneLongArrayLeavesNoTrace(t *testing.T) {
	for _, records := range []int{10, 1000} {
		plan := arrayPlan(t, func(p *spec.Pipeline) { p.Operations = testkit.FirstWork })
		calm := newFilled(plan, 1)
		hit := newFilled(plan, 1)
		short := func(second int64) []testkit.Event {
			return slices.Repeat([]testkit.Event{waveAt(second*1e9, 1, 2, 3)}, records)
		}
		calm.add(t, 0, short(0), "v0", wave)
		hit.add(t, 0, append([]testkit.Event{waveAt(0, noise(stream.MaxElements)...)}, short(0)...), "v0", wave)
		if words := hit.states.tables.arrays.words; words > 60*stream.MaxElements {
			t.Errorf("%d records: the window takes %d words, as if more than one record were long", records, words)
		}
		if hit.states.MostResults() > 10 || hit.states.load() < 1000 {
			t.Errorf("%d records: a commit may take %d results at a load of %d", records, hit.states.MostResults(), hit.states.load())
		}
		var later []string
		for _, f := range []*filled{calm, hit} {
			f.closeAll("v0", wave)
			f.forget(1e9)
			f.add(t, 0, short(1), "v0", wave)
			measures := fmt.Sprint(measuresOf(f), f.states.MostResults(), f.states.Weight())
			later = append(later, measures+testkit.Bits(f.closeAll("v0", wave)))
		}
		if later[0] != later[1] {
			t.Errorf("%d records: after a long array, the next window has\n%swant\n%s", records, later[1], later[0])
		}
	}
}

// A long array is in many overlapping windows. Their results take several commits, and their memory is given back.
func TestResultsOfALongArrayAreBounded(t *testing.T) {
	plan := arrayPlan(t, func(p *spec.Pipeline) {
		p.Sources[0].Fields = []string{"wave[:]"}
		p.Window = spec.Window{Size: 20 * time.Second, Advance: time.Second}
	})
	f := newFilled(plan, 1)
	events := []testkit.Event{waveAt(0, noise(stream.MaxElements)...)}
	for second := range int64(2000) {
		events = append(events, waveAt(second*1e9, 1, 2, 3))
	}
	f.add(t, 0, events, wave)
	emission := Emission{Fields: [][]stream.Field{testkit.BatchOf(plan, f.panes[0].ID, 0, nil, wave).Fields}}
	written := 0
	for f.saved < 2019e9 {
		f.states.ResetResults()
		results, through, _ := f.states.Emit(f.panes, emission, f.saved, max(f.saved, 0)+500e9, f.states.MostResults())
		f.states.Compute(len(results))
		isShort := func(r stream.Result) bool { return r.Warnings == 0 }
		if long := len(slices.DeleteFunc(slices.Clone(results), isShort)); long > 8 {
			t.Errorf("a commit has %d results of the long array", long)
		}
		written += len(results)
		f.forget(through)
	}
	f.states.ResetResults()
	if kept := cap(f.states.emitter.values) + cap(f.states.emitter.arrayValues); written != 2019 || kept > maxSpareValues {
		t.Errorf("after %d results, the memory for %d values is kept", written, kept)
	}
}

// The memory that a window takes grows no faster than its arrays, and all of it is given back.
func TestMemoryOfArraysGrowsInProportion(t *testing.T) {
	for _, records := range []int{1, 200} {
		allocated := map[int]uint64{}
		for _, length := range []int{1000, 10_000} {
			f := newFilled(arrayPlan(t, nil), 1)
			b := testkit.BatchOf(f.states.plan, f.panes[0].ID, 0, slices.Repeat([]testkit.Event{waveAt(0, noise(length)...)}, records), "v0", wave)
			allocated[length] = allocatedBy(func() {
				f.apply(t, 0, b)
				f.closeAll("v0", wave)
			})
			if want := int64(2 * records * length); f.states.Samples != want {
				t.Errorf("%d values count against max_samples, want %d", f.states.Samples, want)
			}
			if total, _ := f.states.Bytes(); total < int64(2*8*records*length) || uint64(total) > allocated[length] {
				t.Errorf("the memory of %d arrays of %d is estimated at %d bytes, of %d allocated", records, length, total, allocated[length])
			}
			f.forget(1e9)
			if arrays := &f.states.tables.arrays; arrays.words != 0 || arrays.positions != 0 || f.states.Samples != 0 {
				t.Errorf("%d words, %d positions and %d samples are left", arrays.words, arrays.positions, f.states.Samples)
			}
		}
		if allocated[10_000] > 20*allocated[1000] { // Capacities are powers of two, so the ratio can be 16.
			t.Errorf("%d records: ten times the elements take %d bytes instead of %d", records, allocated[10_000], allocated[1000])
		}
	}
}

// A result that would be too large loses its longest arrays, and only as many as it must.
func TestLargeResultsLoseTheirLongestArrays(t *testing.T) {
	for _, c := range []struct {
		format spec.Format
		long   []float64
		kept   string // the operations that the long array keeps
	}{
		{spec.FormatAvro, noise(15_000), "min stdev mean median q1 q3 max"},
		{spec.FormatAvro, noise(30_000), "min stdev mean"},
		{spec.FormatAvro, noise(stream.MaxElements), "min"},
		{spec.FormatJSON, make([]float64, 30_000), "min stdev mean median q1 q3 max"},
		{spec.FormatJSON, noise(20_000), "min stdev mean"}, // With one record, stdev has only nulls.
		{spec.FormatJSON, noise(stream.MaxElements), ""},
		{spec.FormatInflux, noise(3300), "min stdev mean median q1 q3 max"},
		{spec.FormatInflux, noise(10_000), "min stdev mean"},
	} {
		plan := arrayPlan(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = []string{"wave[:]", "short[:]"}
			p.Operations = strings.Fields("min stdev mean median q1 q3 max")
			p.Sink.Format = c.format
		})
		f := newFilled(plan, 1)
		f.add(t, 0, []testkit.Event{{Arrays: map[string][]float64{wave: c.long, "short[*]": noise(3)}}}, wave, "short[*]")
		result := &f.closeAll(wave, "short[*]")[0]
		var kept []string
		for op, fn := range plan.Operations {
			if result.ArrayAt(0, op) != nil {
				kept = append(kept, fn.Name)
			}
			if len(result.ArrayAt(0, len(plan.Operations)+op)) != 3 {
				t.Errorf("%s, %d elements: %s of the short array is left out", c.format, len(c.long), fn.Name)
			}
		}
		isComplete := len(kept) == len(plan.Operations)
		if got := strings.Join(kept, " "); got != c.kept || result.Warnings.Has(stream.ValuesUnfit) == isComplete {
			t.Errorf("%s, %d elements: the result keeps %q with the warnings %q, want %q", c.format, len(c.long), got, result.Warnings, c.kept)
		}
	}
}

// Of two arrays of the same length, the same one is left out whichever a worker has met first.
func TestLeftOutArraysDoNotDependOnTheirOrder(t *testing.T) {
	for _, fields := range [][]string{{"a[:]", "b[:]"}, {"b[:]", "a[:]"}} {
		f := newFilled(arrayPlan(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = fields
			p.Operations = []string{"mean"}
		}), 1)
		f.add(t, 0, []testkit.Event{{Arrays: map[string][]float64{"a[*]": noise(60_000), "b[*]": noise(60_000)}}}, "a[*]", "b[*]")
		for i, a := range f.closeAll("a[*]", "b[*]")[0].Arrays {
			if want := fields[i] == "b[:]"; a.TooLarge != want {
				t.Errorf("with the fields %v, TooLarge of %s is %t", fields, fields[i], a.TooLarge)
			}
		}
	}
}

// The digest of an update changes with any element, and with the length.
func TestDigestsCoverArrays(t *testing.T) {
	digests := map[uint64][]float64{}
	for _, values := range [][]float64{nil, {1, 2}, {2, 1}, {1, 2, nan}, {nan}} {
		f := newFilled(arrayPlan(t, func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"wave[:]"} }), 1)
		f.add(t, 0, []testkit.Event{waveAt(0, values...)}, wave)
		f.closeAll(wave)
		digest := f.states.AppendVersions(nil, 0, stream.Final)[0].Digest
		if other, ok := digests[digest]; ok {
			t.Errorf("%v and %v have the same digest", values, other)
		}
		digests[digest] = values
	}
}

// BenchmarkArrays adds 50 records of one array to a window, and computes its seven statistics.
func BenchmarkArrays(b *testing.B) {
	for _, length := range []int{3, 156, 1000, 10_000} {
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			plan := arrayPlan(b, func(p *spec.Pipeline) { p.Sources[0].Fields = []string{"wave[:]"} })
			f := newFilled(plan, 1)
			var events []testkit.Event
			for values := range slices.Chunk(noise(50*length), length) {
				events = append(events, waveAt(0, values...))
			}
			batch := testkit.BatchOf(plan, f.panes[0].ID, 0, events, wave)
			for b.Loop() {
				f.apply(b, 0, batch)
				f.states.ResetResults()
				f.states.Emit(f.panes, Emission{Fields: [][]stream.Field{batch.Fields}}, stream.None, 1e9, 1)
				f.states.Compute(1)
				f.states.Forget(f.panes[0], 1e9)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*50*length), "ns/value")
		})
	}
}
