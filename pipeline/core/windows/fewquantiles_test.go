package windows

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

var seven = []string{"min", "q1", "mean", "median", "stdev", "q3", "max"}

func fieldNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("v", i)
	}
	return names
}

// readings returns n events of one group and second. value is given the number of the field.
func readings(n int, second int64, fields []string, value func(field int) float64) []testkit.Event {
	events := make([]testkit.Event, n)
	for i := range events {
		events[i] = testkit.Event{At: second*1e9 + int64(i*7%5), Numbers: map[string]float64{"key": float64(n % 2)}}
		for field, name := range fields {
			events[i].Numbers[name] = value(field)
		}
	}
	return events
}

// With exact quantiles, keeping records changes neither a bit of a result, nor anything by which the engine decides to
// commit, to pause or to stop. That includes values that cancel, whose sum depends on the order of the additions.
func TestKeptRecordsEqualAccumulators(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 7))
	oneOf := func(values ...float64) func() float64 { return func() float64 { return values[r.IntN(len(values))] } }
	signals := []func() float64{
		oneOf(1e40, -1e40, 0.1, 1e20, -1e20),
		r.NormFloat64,
		oneOf(0, math.Copysign(0, -1), nan),
		oneOf(-1, 0, 1, 2, 3, 4, 5, 6, 7, 8, nan, math.Inf(1), math.Inf(-1)),
		oneOf(nan, nan, nan, nan, nan, nan, 1, 2),
		oneOf(1e40, -1e40, 0.1, 1e20, -1e20, 1e-200),
	}
	keptStates, foldedStates := 0, 0
	for round := range testsize.Rounds(100, 1000) {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) { drawQuantileSpec(r, p) })
		partitions := 1 + r.IntN(6)
		kept := newFilled(plan, partitions)
		folded := newFilled(plan, partitions)
		folded.states.fewLimit = 0
		fields := fieldNames(3 + r.IntN(functions.FewColumns+3))
		for range 1 + r.IntN(30) {
			n := 1 + r.IntN([]int{3, 30, 300}[round%3])
			events := readings(n, r.Int64N(3), fields, func(field int) float64 { return signals[(field+round/3)%len(signals)]() })
			p := r.IntN(partitions)
			inSchema := fields[:max(len(fields)-r.IntN(3)*r.IntN(8), 1)]
			folded.add(t, p, events, inSchema...)
			for len(events) > 0 {
				cut := 1 + r.IntN(len(events))
				kept.add(t, p, events[:cut], inSchema...)
				events = events[cut:]
			}
		}
		keptStates += kept.states.fewStates
		foldedStates += kept.states.Held - kept.states.fewStates

		layout := testkit.BatchOf(plan, kept.panes[0].ID, 0, nil, fields...).Fields
		if got, want := filledBits(kept, layout), filledBits(folded, layout); got != want {
			t.Fatalf("round %d: kept records give\n%swant\n%s", round, got, want)
		}
		for second := range int64(6) {
			kept.forget(second * 1e9)
			folded.forget(second * 1e9)
			if got, want := measuresOf(kept), measuresOf(folded); got != want {
				t.Fatalf("round %d, second %d: kept records count as %s, want %s", round, second, got, want)
			}
		}
	}
	if keptStates < 200 || foldedStates < 200 {
		t.Errorf("%d states have kept their records and %d have not, want many of both", keptStates, foldedStates)
	}
}

func drawQuantileSpec(r *rand.Rand, p *spec.Pipeline) {
	p.Operations = append([]string{"p5", "p50", "p999"}, seven...)
	p.MinSample = 1 + r.IntN(4)
	p.Window = spec.Window{Size: time.Second, Advance: time.Second}
	if r.IntN(2) == 0 {
		p.GroupBy = []string{"key"}
	}
	p.Aggregates = []spec.Named{
		{Name: "p90", Text: "quantile(v0, 0.9)"}, {Name: "total", Text: "sum(v1 * 2)"},
		{Name: "r", Text: "corr(v0, v2)"}, {Name: "at", Text: "last(v1) + min_by(v0, v1)"},
	}[:r.IntN(5)]
	if len(p.Aggregates) > 0 && r.IntN(3) == 0 {
		p.Operations = testkit.FirstWork
	}
}

func measuresOf(f *filled) string {
	values, _ := f.states.CountSamples(f.panes, math.MaxInt64, f.saved)
	return fmt.Sprint(f.states.Samples, values, f.states.load(), f.states.Holds(f.panes[0]))
}

func seedPlan(t testing.TB, change func(*spec.Pipeline)) *planner.Plan {
	t.Helper()
	loaded, err := spec.Load([]string{"../../../examples/seed"}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return testkit.Compiled(t, func(p *spec.Pipeline) {
		*p = loaded.Pipelines[0]
		change(p)
	})
}

func TestWhichQuantilesNeedAccumulators(t *testing.T) {
	unchanged := func(*spec.Pipeline) {}
	window := func(size, advance time.Duration) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Window = spec.Window{Size: size, Advance: advance} }
	}
	for _, c := range []struct {
		name             string
		change           func(*spec.Pipeline)
		records, missing int // missing is the number of fields, out of 10, that have no values
		want             bool
	}{
		{"the seed example", unchanged, 10, 0, false},
		{"at the limit", unchanged, 128, 1, false},
		{"beyond the limit", unchanged, 129, 0, true},
		{"mostly missing", unchanged, 50, 8, true},
		{"overlapping", window(10*time.Second, time.Second), 50, 0, true},
		{"with snapshots", window(time.Hour, time.Hour), 17, 0, true},
		{"with a gauge", func(p *spec.Pipeline) { p.Aggregates = []spec.Named{{Name: "area", Text: "integral(v0)"}} }, 10, 0, true},
		{"with empty windows", func(p *spec.Pipeline) { p.Window.Empty = true }, 100, 0, true},
		{"a quantile of one field", func(p *spec.Pipeline) {
			p.Operations = []string{"mean"}
			p.Aggregates = []spec.Named{{Name: "p99", Text: "quantile(v0, 0.99)"}}
		}, 100, 0, true},
	} {
		f := newFilled(seedPlan(t, c.change), 1)
		fields := fieldNames(10)
		f.add(t, 0, readings(c.records, 0, fields[c.missing:], func(int) float64 { return 1 }), fields...)
		merged := &f.states.emitter.merged
		merged.combine(f.states.plan, []share{{state: &f.panes[0].open[0].states[0]}})
		if got := merged.fewSource == noSource; got != c.want {
			t.Errorf("%s: uses accumulators: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestKeptRecordsAllocateNothing(t *testing.T) {
	plan := seedPlan(t, func(*spec.Pipeline) {})
	f := newFilled(plan, 1)
	fields := fieldNames(20)
	b := testkit.BatchOf(plan, f.panes[0].ID, 0, readings(5, 0, fields, func(int) float64 { return 1 }), fields...)
	emission := Emission{Fields: [][]stream.Field{b.Fields}}
	window := func() {
		for range 10 {
			f.apply(t, 0, b)
		}
		f.states.ResetResults()
		f.states.Emit(f.panes, emission, 0, 1e9, 1)
		f.states.Compute(1)
		f.states.Forget(f.panes[0], 1e9)
	}
	if n := testing.AllocsPerRun(20, window); n > 0 {
		t.Errorf("a window takes %v allocations", n)
	}
}

// Blocks cannot be shared by topics with different numbers of fields, so their spare ones must not add up.
func TestSpareBlocksOfManyTopics(t *testing.T) {
	plan := seedPlan(t, func(*spec.Pipeline) {})
	f := newFilled(plan, 1)
	for width := 40; width < 70; width++ {
		b := testkit.BatchOf(plan, f.panes[0].ID, 0, readings(100, 0, fieldNames(width), func(int) float64 { return 1 }), fieldNames(width)...)
		f.states.Evaluate(0, b)
		for second := range int64(60) {
			f.states.Accumulate(f.panes[0], b, second*1e9, f.states.Passing(0, 0, 100))
		}
		f.forget(60e9)
	}
	if bytes, _ := f.states.Bytes(); bytes == 0 || bytes > 40<<20 {
		t.Errorf("the store keeps %d bytes without an open window", bytes)
	}
}

// Groups that get one record at a time all outgrow their blocks together, so none can use those that the others leave.
func TestMemoryOfGroupsThatGrowTogether(t *testing.T) {
	plan := seedPlan(t, func(p *spec.Pipeline) { p.GroupBy = []string{"key"} })
	fields := fieldNames(100)
	events := readings(200, 0, fields, func(int) float64 { return 1 })
	for i := range events {
		events[i].Numbers["key"] = float64(i)
	}
	f := newFilled(plan, 1)
	b := testkit.BatchOf(plan, f.panes[0].ID, 0, events, fields...)
	for second := range int64(3) {
		for i := range b.Times {
			b.Times[i] = second * 1e9
		}
		for range 60 {
			f.apply(t, 0, b)
		}
		if spare := 8 * f.states.tables.blocks.spareValues; spare > 10<<20 {
			t.Errorf("window %d has left %d bytes of blocks unused", second, spare)
		}
		f.forget((second + 1) * 1e9)
	}
}

// Live topics get a few records at a time and in turn, and their windows close a moment after the next have begun. Once
// a topic has had a window, its quartiles should come from functions.Few, whatever memory other topics have left unused.
func TestLiveTopicsKeepTheirRecords(t *testing.T) {
	plan := seedPlan(t, func(*spec.Pipeline) {})
	widths := slices.Repeat([]int{812, 692, 276, 276, 276, 276, 276, 276, 276, 269, 49, 44, 37, 20, 15, 7, 6, 3, 2}, 2)
	f := newFilled(plan, len(widths))
	r := rand.New(rand.NewPCG(59, 4))
	var all, kept int
	for second := range int64(5) {
		for fetch := range 9 {
			for p, width := range widths {
				fields := fieldNames(width)
				f.add(t, p, readings(5+r.IntN(2), second, fields, func(int) float64 { return 1 }), fields...)
			}
			if fetch != 2 || second == 0 {
				continue
			}
			for p, width := range widths {
				if second > 1 {
					all += width
				}
				if second > 1 && !f.panes[p].open[0].ungrouped().isFolded() {
					kept += width
				}
			}
			f.forget(second * 1e9)
		}
	}
	if kept < all*9/10 {
		t.Errorf("only %d of %d fields have kept their records", kept, all)
	}
}

func TestEarlierWindowsGetNoRoomOfLaterOnes(t *testing.T) {
	f := newFilled(seedPlan(t, func(*spec.Pipeline) {}), 1)
	fields := fieldNames(20)
	for second, records := range []int{120, 120, 1, 1, 1, 1, 1, 1} {
		f.add(t, 0, readings(records, int64(100-second), fields, func(int) float64 { return 1 }), fields...)
	}
	if used := f.states.tables.blocks.usedValues; used > 3*128*len(fields) {
		t.Errorf("the blocks have room for %d values", used)
	}
}

// BenchmarkSeven compares kept records with accumulators, for tuning the limits of fewquantiles.go. The records are those
// of one partition and second.
func BenchmarkSeven(b *testing.B) {
	const seconds = 20
	for _, c := range []struct{ fields, records, partitions int }{
		{2, 10, 1}, {4, 48, 1}, {4, 48, 4}, {10, 128, 1}, {10, 10, 1}, {100, 10, 1}, {100, 50, 1}, {10, 3, 4}, {10, 48, 4}, {10, 100, 16},
	} {
		plan := seedPlan(b, func(*spec.Pipeline) {})
		r := rand.New(rand.NewPCG(1, 1))
		fields := fieldNames(c.fields)
		var batches []*stream.Batch
		for range c.partitions {
			var events []testkit.Event
			for second := range int64(seconds) {
				events = append(events, readings(c.records, second, fields, func(int) float64 { return 20 + r.Float64() })...)
			}
			batches = append(batches, testkit.BatchOf(plan, stream.Partition{}, 0, events, fields...))
		}
		for _, limit := range []int{0, fewLimitOf(plan)} {
			b.Run(fmt.Sprintf("%+v/limit=%d", c, limit), func(b *testing.B) {
				f := newFilled(plan, c.partitions)
				f.states.fewLimit = limit
				for b.Loop() {
					for p, batch := range batches {
						f.apply(b, p, batch)
					}
					f.states.ResetResults()
					results, _, _ := f.states.Emit(f.panes, Emission{Fields: [][]stream.Field{batches[0].Fields}}, 0, 2*seconds*1e9, math.MaxInt)
					f.states.Compute(len(results))
					f.forget(2 * seconds * 1e9)
					f.saved = stream.None
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N*seconds*c.fields*c.records*c.partitions), "ns/value")
			})
		}
	}
}
