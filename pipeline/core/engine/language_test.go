package engine

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// load compiles the only pipeline of a spec.
func load(t *testing.T, text string) *planner.Plan {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("a.yaml", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := spec.Load([]string{"a.yaml"}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := planner.Compile(s.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func runAll(t *testing.T, plan *planner.Plan, parts map[stream.Partition][]*stream.Batch) []stream.Result {
	t.Helper()
	shards := map[string]*shard{}
	cs := windows.NewStore(plan)
	var ids []stream.Partition
	for id := range parts {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, stream.Partition.Compare)
	for _, id := range ids {
		name := plan.Shard(id)
		if shards[name] == nil {
			shards[name] = newShard(newCommon(plan, cs), name, plan.Sink(id.Topic))
		}
		shards[name].restore(checkpoint.Position{Partition: id, Stop: stream.None, Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}}, 0)
	}
	for _, id := range ids {
		sh := shards[plan.Shard(id)]
		for _, b := range parts[id] {
			if err := sh.applyBatch(sh.partition(id), b, 1e18); err != nil {
				t.Fatal(err)
			}
		}
	}
	var all []stream.Result
	for _, name := range slices.Sorted(maps.Keys(shards)) {
		shards[name].closedThrough = math.MaxInt64
		all = append(all, shards[name].computed(math.MaxInt)...)
	}
	return all
}

// line writes a result as one line.
func line(r stream.Result) string {
	s := fmt.Sprintf("%s %s [%v,%v) n=%d", r.Sink, r.Key, r.Start/1e9, r.End/1e9, r.Count)
	for _, f := range r.Fields {
		s += fmt.Sprintf(" %v", f)
	}
	return s + fmt.Sprintf(" %v", r.Aggregates)
}

func lines(rs []stream.Result) string {
	var all []string
	for _, r := range rs {
		all = append(all, line(r))
	}
	return strings.Join(all, "\n")
}

func at(seconds float64, numbers map[string]float64, texts map[string]string) testkit.Event {
	return testkit.Event{At: int64(seconds * 1e9), Numbers: numbers, Texts: texts}
}

func TestLanguage(t *testing.T) {
	n := func(kv ...any) map[string]float64 {
		m := map[string]float64{}
		for i := 0; i < len(kv); i += 2 {
			m[kv[i].(string)] = float64(kv[i+1].(int))
		}
		return m
	}
	plan := load(t, `
pipelines:
  p:
    source:
      topics: [mount]
      where: value0 > -50 && site != "test"
      map: {value1: temperature}
      derive:
        norm: hypot(value0, value1)
        twice: norm * 2
    group_by: [salIndex, site]
    window: {size: 2s, advance: 1s}
    operations: [mean]
    min_sample_size: 1
    aggregates:
      spread: max(value0) - min(value0)
      hot: count_if(temperature > 3) / count()
      sites: count_distinct(site)
      known: count(site)
      p50: quantile(norm, 0.5)
      again: mean(norm) * 1
`)
	b := testkit.BatchOf(plan, stream.Partition{Topic: "mount", ID: 0}, 0, []testkit.Event{
		at(0.1, n("value0", 3, "value1", 4, "salIndex", 1), map[string]string{"site": "a"}),
		at(0.2, n("value0", 6, "value1", 8, "salIndex", 1), map[string]string{"site": "a"}),
		at(0.3, n("value0", -60, "value1", 8, "salIndex", 1), map[string]string{"site": "a"}),
		at(0.4, n("value0", 1, "value1", 8, "salIndex", 1), map[string]string{"site": "test"}),
		at(0.4, n("value0", 1, "value1", 8, "salIndex", 1), nil),
		at(1.5, n("value0", 5, "value1", 12), map[string]string{"site": "b"}),
		at(1.6, n("value0", 5, "salIndex", 1), map[string]string{"site": "a"}),
	}, "value0", "value1", "salIndex")
	got := lines(runAll(t, plan, map[stream.Partition][]*stream.Batch{{Topic: "mount", ID: 0}: {b}}))
	want := `mount-aggregated [1,"a"] [-1,1) n=2 [7.5 15 4.5 6] [3 1 1 2 7.5 7.5]
mount-aggregated [null,"b"] [0,2) n=1 [13 26 5 12] [0 1 1 1 13 13]
mount-aggregated [1,"a"] [0,2) n=3 [7.5 15 4.666666666666667 6] [3 0.6666666666666666 1 3 7.5 7.5]
mount-aggregated [null,"b"] [1,3) n=1 [13 26 5 12] [0 1 1 1 13 13]
mount-aggregated [1,"a"] [1,3) n=1 [NaN NaN 5 NaN] [0 0 1 1 NaN NaN]`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestFanIn(t *testing.T) {
	plan := load(t, `
pipelines:
  both:
    sources:
    - {topics: [mount], map: {value0: az}, fields: [value0]}
    - {topics: [dome], map: {value0: dome_az}, fields: [value0], where: value0 > 0}
    window: 1s
    operations: [mean, count]
    min_sample_size: 1
    aggregates: {off: mean(az) - mean(dome_az), all: count()}
`)
	mount := testkit.BatchOf(plan, stream.Partition{Topic: "mount", ID: 0}, 0, []testkit.Event{{At: 1e8, Numbers: map[string]float64{"value0": 5}}, {At: 2e8, Numbers: map[string]float64{"value0": 7}}, {At: 11e8, Numbers: map[string]float64{"value0": 9}}}, "value0")
	dome := testkit.BatchOf(plan, stream.Partition{Topic: "dome", ID: 0}, 0, []testkit.Event{{At: 1e8, Numbers: map[string]float64{"value0": 1}}, {At: 2e8, Numbers: map[string]float64{"value0": -1}}}, "value0")
	got := lines(runAll(t, plan, map[stream.Partition][]*stream.Batch{{Topic: "mount", ID: 0}: {mount}, {Topic: "dome", ID: 0}: {dome}}))
	want := `both-aggregated both [0,1) n=3 [6 2] [1 1] [5 3]
both-aggregated both [1,2) n=1 [9 1] [NaN 0] [NaN 1]`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// Groups beyond max_groups are refused, in the order of offsets.
func TestMaxGroups(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.GroupBy, p.MaxGroups = []string{"k"}, 3 })
	r := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		var events []testkit.Event
		for range 40 {
			events = append(events, testkit.Event{At: r.Int64N(3e9), Numbers: map[string]float64{"k": float64(r.IntN(6)), "v": 1}})
		}
		admitted, want := map[string]bool{}, map[string]int64{}
		groups := map[int64]int{}
		refused := int64(0)
		for _, e := range events {
			window := e.At / 1e9
			key := fmt.Sprint(window, e.Numbers["k"])
			if !admitted[key] && groups[window] == 3 {
				refused++
				continue
			}
			if !admitted[key] {
				admitted[key] = true
				groups[window]++
			}
			want[key]++
		}
		id := stream.Partition{Topic: "mount-az", ID: 0}
		sh := newShard(newCommon(plan, windows.NewStore(plan)), "s", "s")
		sh.restore(checkpoint.Position{Partition: id, Stop: stream.None, Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}}, 0)
		for from := 0; from < len(events); {
			to := min(len(events), from+1+r.IntN(9))
			if err := sh.applyBatch(sh.partitions[0], testkit.BatchOf(plan, id, int64(from), events[from:to], "k", "v"), 1e18); err != nil {
				t.Fatal(err)
			}
			from = to
		}
		sh.closedThrough = math.MaxInt64
		got := map[string]int64{}
		for _, res := range sh.computed(math.MaxInt) {
			got[fmt.Sprint(res.Start/1e9, res.Group[0].Number())] = res.Count
		}
		if fmt.Sprint(got) != fmt.Sprint(want) || sh.partitions[0].uncommitted.counts.Bad != refused || int64(len(sh.partitions[0].uncommitted.deadLetters)) != refused {
			t.Fatalf("got %v and %d refused, want %v and %d", got, sh.partitions[0].uncommitted.counts.Bad, want, refused)
		}
	}
}

// Every window of a hop holds the records of its span, however the input is cut.
func TestHoppingTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 200 {
		advance := 1 + r.Int64N(5)
		size, offset := advance*(1+r.Int64N(5)), r.Int64N(advance)
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Operations = []string{"sum", "max"}
			p.MinSample = 1
			p.Window.Size, p.Window.Advance, p.Window.Offset = time.Duration(size)*time.Second, time.Duration(advance)*time.Second, time.Duration(offset)*time.Second
		})
		var events []testkit.Event
		for range 30 {
			events = append(events, testkit.Event{At: (r.Int64N(60) - 20) * 1e9, Numbers: map[string]float64{"v": float64(r.IntN(100))}})
		}
		sums := map[int64]float64{}
		for _, e := range events {
			for start := offset - 100*advance; start < 60; start += advance {
				if e.At >= start*1e9 && e.At < (start+size)*1e9 {
					sums[start] += e.Numbers["v"]
				}
			}
		}
		rs := runAll(t, plan, map[stream.Partition][]*stream.Batch{{Topic: "mount-az", ID: 0}: {testkit.BatchOf(plan, stream.Partition{Topic: "mount-az", ID: 0}, 0, events, "v")}})
		if !sort.SliceIsSorted(rs, func(i, j int) bool { return rs[i].End < rs[j].End }) || len(rs) != len(sums) {
			t.Fatalf("%d windows, want %d, in order", len(rs), len(sums))
		}
		for _, res := range rs {
			if want := sums[res.Start/1e9]; res.Fields[0][0] != want || res.End-res.Start != size*1e9 {
				t.Fatalf("window %d: sum %v, want %v", res.Start/1e9, res.Fields[0][0], want)
			}
		}
	}
}
