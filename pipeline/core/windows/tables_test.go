package windows

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Groups come and go, so that their numbers, blocks and accumulators are used again by others, while overlapping windows
// keep some of them. Each result has the sum that a map gives, and in the end the memory is given back.
func TestChangingGroups(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy = []string{"key"}
		p.MaxGroups = 1_000_000
		p.Aggregates = []spec.Named{{Name: "total", Text: "sum(v0)"}}
		p.Window = spec.Window{Size: 2 * time.Second, Advance: time.Second}
	})
	r := rand.New(rand.NewPCG(7, 8))
	f := newFilled(plan, 2)
	f.states.ListInPages()
	tables := f.states.tables
	sumsOfNextWindow := map[string]float64{}
	timesForgotten := 0
	for second, records := range []int{9000, 70000, 3000, 3000, 9000, 70000, 100, 100, 5000, 0} {
		want := sumsOfNextWindow
		sumsOfNextWindow = map[string]float64{}
		sizeBefore := tables.groups.size
		for range records / 100 {
			events := make([]testkit.Event, 100)
			for i := range events {
				key := r.IntN(1 << 30)
				if i < 10 {
					key = r.IntN(1 + r.IntN(300))
				}
				value := float64(r.IntN(1000))
				events[i] = testkit.Event{At: int64(second) * 1e9, Numbers: map[string]float64{"key": float64(key), "v0": value}}
				name := fmt.Sprintf("[%d]", key)
				want[name] += value
				sumsOfNextWindow[name] += value
			}
			f.add(t, r.IntN(2), events, "v0")
		}
		if tables.groups.size < sizeBefore {
			timesForgotten++
		}
		if got := f.commitSums(t, int64(second+1)*1e9); !maps.Equal(got, want) {
			t.Fatalf("second %d: %d results, want %d, or other sums", second, len(got), len(want))
		}
	}
	if timesForgotten != 2 {
		t.Errorf("the index has forgotten groups %d times, want once after each burst", timesForgotten)
	}

	tables.groups.forgetUnused()
	setsInUse := len(tables.sets) - len(tables.freeSetSlots)
	if tables.groups.size != 0 || setsInUse != 0 || tables.blocks.used != 0 || tables.blocks.spare > maxFreeStates {
		t.Errorf("%d groups, %d sets, %d used and %d spare blocks are left",
			tables.groups.size, setsInUse, tables.blocks.used, tables.blocks.spare)
	}
}

// commitSums returns the first aggregate of each result of the window that ends at end, and releases the window.
func (f *filled) commitSums(t *testing.T, end int64) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	f.states.ResetResults()
	page, _, _ := f.states.Emit(f.panes, Emission{Fields: make([][]stream.Field, 1)}, f.saved, end, 1)
	for {
		f.states.Compute(len(page))
		for _, r := range page {
			if _, twice := sums[r.Key]; twice {
				t.Fatalf("%s has two results", r.Key)
			}
			sums[r.Key] = r.Aggregates[0]
		}
		if f.states.Unlisted() == 0 {
			f.forget(end)
			return sums
		}
		page = f.states.NextPage()
	}
}

// The estimate of memory samples the groups, and must not overlook the one that has nearly all distinct values.
func TestBytesOfOneLargeDistinctSet(t *testing.T) {
	const values = 2 * largeSet
	f := newFilled(testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy = []string{"key"}
		p.Aggregates = []spec.Named{{Name: "users", Text: "count_distinct(user)"}}
	}), 1)
	var events []testkit.Event
	for key := range 3 * sampledSets {
		events = append(events, testkit.Event{Numbers: map[string]float64{"key": float64(key), "user": 0}})
	}
	for user := range values {
		events = append(events, testkit.Event{Numbers: map[string]float64{"key": 1, "user": float64(user)}})
	}
	f.add(t, 0, events)
	if _, largest := f.states.Bytes(); largest < 16*values {
		t.Errorf("the largest set has %d bytes for %d values", largest, values)
	}
}

// A window that was listed in pages leaves its sorting memory behind, so the next one of that size needs no more.
func TestBytesToCloseAfterPagedWindow(t *testing.T) {
	f := newFilled(testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy = []string{"key"}
		p.MaxGroups = 1_000_000
		p.Aggregates = []spec.Named{{Name: "total", Text: "sum(v0)"}}
		p.Window = spec.Window{Size: time.Second, Advance: time.Second}
	}), 1)
	f.states.ListInPages()
	events := make([]testkit.Event, 2*f.states.MostResults())
	for key := range events {
		events[key] = testkit.Event{Numbers: map[string]float64{"key": float64(key), "v0": 1}}
	}
	f.add(t, 0, events, "v0")

	before := f.states.BytesToClose(len(events))
	f.commitSums(t, 1e9)
	after := f.states.BytesToClose(len(events))
	if before == 0 || after != 0 {
		t.Errorf("the first window needs %d bytes and the second %d, want only the first to need any", before, after)
	}
}

// A pipeline with counters lists all results of a window at once, so each counts, however the spec comes by them.
func TestBytesToCloseCountsResultsOfCounters(t *testing.T) {
	const meters = 5000
	for settings, results := range map[string]int64{
		"group_by: meter":                        meters,
		"group_by: meter, series: site":          meters,
		"group_by: meter, having: used > 0":      meters,
		"group_by: meter, top: {n: 3, by: used}": meters, // They may all tie.
		"group_by: site, series: meter":          10,
		"series: meter":                          1,
	} {
		f := newFilled(testkit.Parsed(t, "pipelines: {p: {source: {topics: '*', format: json}, window: 1s, "+
			"aggregates: {used: increase(kwh)}, "+settings+"}}"), 1)
		var bytes int64
		for first := 0; first < meters; first += 1000 {
			events := make([]testkit.Event, 1000)
			for i := range events {
				events[i].Numbers = map[string]float64{"meter": float64(first + i), "site": float64(i % 10), "kwh": 1}
			}
			f.add(t, 0, events)
			bytes = f.states.BytesToClose(first + len(events))
		}
		if each := (bytes - meters*sortingBytes) / results; each < resultBytes*8/10 || each > resultBytes*3/2 {
			t.Errorf("%s: %d bytes for each of %d results", settings, each, results)
		}
	}
}

// A snapshot of many distinct values fits the memory that was reserved for it, and allocates nothing for each value.
func TestEncodedSizeOfDistinctValues(t *testing.T) {
	f := newFilled(testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Aggregates = []spec.Named{{Name: "users", Text: "count_distinct(user)"}}
	}), 1)
	events := make([]testkit.Event, 5000)
	for user := range events {
		events[user] = testkit.Event{Numbers: map[string]float64{"user": float64(user)}}
	}
	f.add(t, 0, events)

	estimate := f.states.EncodedSize(f.panes[0])
	var w state.Writer
	allocations := testing.AllocsPerRun(1, func() {
		w.Bytes = make([]byte, 0, estimate)
		f.states.Encode(&w, f.panes[0], nil)
	})
	if size := len(w.Bytes); size > estimate || size < estimate*9/10 || allocations > 10 {
		t.Errorf("the snapshot has %d bytes and took %v allocations, with an estimate of %d bytes", size, allocations, estimate)
	}
}
