package engine_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

var record = flag.Bool("record", false, "write the stored state of TestStoredSnapshots, for specs that have none yet")

// longSpecs have every kind of accumulator, and states with few records as well as with many.
var longSpecs = []string{
	"window: 1h, group_by: g, operations: [mean, stdev, min, max, first, last], min_sample_size: 5, small_sample: first_value",
	"window: {size: 1h, advance: 20m, grace: 10m}, group_by: [g, $partition], max_groups: 3, operations: [sum, count_distinct, approx_count_distinct]",
	"window: 1h, operations: [median, mean], min_sample_size: 30, small_sample: first_value, aggregates: {q: 'approx_quantile(a, 0.9)', n: 'count_if(a > 1)', c: 'corr(a, b)', s: 'slope(a)'}",
	"window: 1h, group_by: g, aggregates: {d: count_distinct(s), m: mode(s), l: last(s), by: 'max_by(s, a)', n: count(b)}",
	"window: 1h, group_by: g, series: [$partition], operations: [increase, integral], aggregates: {d: delta(a)}",
}

const (
	minute = int64(60e9)
	epoch  = 1_700_000_000e9 / (60 * minute) * (60 * minute)
)

// longPlan compiles fields of a pipeline. Those before a semicolon are of its source.
func longPlan(t testing.TB, text string) *planner.Plan {
	source, rest, ok := strings.Cut(text, ";")
	if text = rest; ok {
		source += ", "
	} else {
		source, text = "", source
	}
	plan := testkit.Parsed(t, "pipelines: {p: {source: {"+source+"topics: [t], format: json, time: {field: at, unit: ms}}, idle: 'off', max_future: 10m, sink: {format: json}, "+text+"}}")
	plan.Snapshots.Gap = 0
	return plan
}

// rig is a broker for one worker at a time. Its source keeps only the records that have not been committed.
type rig struct {
	t        *testing.T
	plan     *planner.Plan
	state    state.Memory
	commits  map[stream.Partition]checkpoint.Committed
	ends     map[stream.Partition]int64
	now      int64
	results  []map[string]any
	counts   engine.Counts
	unsaved  bool                  // it takes no snapshots
	keep     bool                  // --keep-open-windows
	located  []checkpoint.Position // at the last restart
	digest   uint64                // of the last version in an updates topic
	raw      bool                  // results keep their zeros and nulls
	narrow   bool                  // snapshots are loaded as 0.9.0 would have written them
	retains  bool                  // the source keeps all records
	warnings stream.Warnings       // of all results
	paused   map[stream.Partition]bool

	worker *engine.Worker
	serde  *records.Serde
	fetch  engine.Fetch
}

var both = []stream.Partition{{Topic: "t"}, {Topic: "t", ID: 1}}

func newRig(t *testing.T, plan *planner.Plan) *rig {
	r := &rig{t: t, plan: plan, commits: map[stream.Partition]checkpoint.Committed{}, ends: map[stream.Partition]int64{}, now: epoch}
	r.must(r.restart(false))
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) Bounds([]stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range both {
		all[id] = checkpoint.Bounds{Start: r.ends[id], End: stream.End{Stable: r.ends[id], High: r.ends[id], Asked: stream.None}}
		if r.retains {
			all[id] = checkpoint.Bounds{End: all[id].End}
		}
	}
	return all, nil
}

func (r *rig) AtTime(ids []stream.Partition, _ int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	all := map[stream.Partition]checkpoint.TimedOffset{}
	for _, id := range ids {
		all[id] = checkpoint.TimedOffset{Offset: r.ends[id], Time: stream.None}
	}
	return all, nil
}

func (r *rig) Newest([]stream.Partition) (map[stream.Partition]int64, error) { return nil, nil }

func (r *rig) Load(p []state.Pointer) (map[state.Pointer][][]byte, error) {
	found, err := r.state.Load(p)
	for _, links := range found {
		if r.narrow && len(links) == 2 {
			links[0] = withoutSupplement(links[0])
		}
	}
	return found, err
}

// withoutSupplement returns the first link of a snapshot as 0.9.0 would have written it.
func withoutSupplement(link []byte) []byte {
	layout, d, _ := shape.Split(link)
	d.Wide = false
	return d.AppendTo(layout)
}

// restart begins a new process.
func (r *rig) restart(accept bool) error {
	r.account()
	r.serde = records.New(r.plan, make([]*registry.Client, len(r.plan.Spec.Sources)), nil, slog.New(slog.DiscardHandler))
	if len(r.commits) > 0 { // the checks of a start show it some records first, so it numbers fields in another order
		var sample records.Buffer
		sample.Reserve(1)
		r.must(r.serde.Decode(r.t.Context(), both[0], []*kgo.Record{{Topic: "t", Value: []byte(`{"at":1700000000000,"c":1,"b":1}`)}}, &sample))
	}
	r.worker = engine.NewWorker(r.plan, r, true)
	positions, err := r.plan.Locate(both, r.commits, checkpoint.Origin{Now: r.now, AcceptOffsets: accept, KeepOpen: r.keep, Retention: func(string) int64 { return 1 }}, r)
	for i := range positions {
		pos := &positions[i]
		pos.End.High = math.MaxInt64 / 2 // never live, so that only the floors of batches are watermarks
		if pos.Carry != nil {
			pos.Fields, err = r.serde.Remember("t", pos.Carry.Table.Fields(0))
		}
		if s := pos.Snapshot; s != nil {
			s.Fields, s.Quoted, err = r.serde.RestoreLayout("t", s.Layout)
		}
	}
	if err != nil {
		return err
	}
	r.located = positions
	r.paused = map[stream.Partition]bool{}
	r.fetch = engine.Fetch{Events: []engine.Event{engine.Synced{Owned: both, Counts: map[string]int32{"t": 2}}, engine.Assigned{Positions: positions}}}
	return r.worker.Step()
}

func (r *rig) account() {
	if r.worker != nil {
		for _, c := range r.worker.Totals() {
			r.counts.Add(c)
		}
	}
}

func (r *rig) Poll(req engine.Request) (engine.Fetch, error) {
	f := r.fetch
	r.fetch, f.Now, f.Saves = engine.Fetch{}, r.now, !r.unsaved
	for _, id := range slices.Concat(req.Resume, req.Pause) {
		r.paused[id] = slices.Contains(req.Pause, id)
	}
	for _, u := range req.Save {
		pointer, links := u.Links(r.serde.StoredLayout("t"), r.state.Extent(), r.now)
		r.state.Append(links...)
		f.Saved = append(f.Saved, engine.Saved{Upload: u, Pointer: pointer})
	}
	f.State = r.state.Extent()
	return f, nil
}

func (r *rig) Commit(c *engine.Commit) (bool, error) {
	r.state.Append(c.State...)
	for _, o := range c.Offsets {
		r.commits[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata}
	}
	for _, version := range c.Updates {
		r.digest = version.Digest
	}
	var out records.Outgoing
	err := r.serde.Encode(r.t.Context(), c.Results, &out)
	for i := range c.Results {
		r.warnings |= c.Results[i].Warnings
	}
	for _, result := range out.All {
		var values map[string]any
		r.must(json.Unmarshal(result.Value, &values))
		maps.DeleteFunc(values, func(_ string, v any) bool { return !r.raw && (v == nil || v == 0.0) }) // as of a field that was never met
		r.results = append(r.results, values)
	}
	return true, err
}

// messy returns a record. Its fields vary in presence and order, and some records are late or far ahead.
func messy(rng *rand.Rand, now int64) string {
	at := now - rng.Int64N(5*minute) + []int64{0, -90 * minute, 25 * minute}[max(rng.IntN(30)-27, 0)]
	fields := []string{fmt.Sprintf(`"s":%s`, []string{`"x"`, `"y"`, `""`, `7`}[rng.IntN(4)]), fmt.Sprintf(`"g":%d`, rng.IntN(1+rng.IntN(5)))}
	for _, name := range []string{"a", "b", "c"} {
		v := []any{rng.IntN(3), 1e9 + rng.Float64(), -1e9 * rng.Float64(), int64(1)<<60 + rng.Int64N(3)}[rng.IntN(3+rng.IntN(2))]
		if rng.IntN(3) > 0 {
			fields = append(fields, fmt.Sprintf("%q:%v", name, v))
		}
	}
	rng.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	return fmt.Sprintf(`{"at":%d,%s}`, at/1e6, strings.Join(fields, ","))
}

// offerMessy adds n records of a partition to the next poll.
func (r *rig) offerMessy(rng *rand.Rand, id stream.Partition, n int) {
	var some []*kgo.Record
	for range n {
		some = append(some, &kgo.Record{Topic: "t", Partition: id.ID, Offset: r.ends[id], Value: []byte(messy(rng, r.now))})
		r.ends[id]++
	}
	var buffer records.Buffer
	buffer.Reserve(len(some))
	r.must(r.serde.Decode(r.t.Context(), id, some, &buffer))
	for _, b := range buffer.Batches {
		b.Floor, b.End = new(r.now-5*minute), stream.End{Stable: math.MaxInt64 / 2, High: math.MaxInt64 / 2, Asked: r.now}
		r.fetch.Batches = append(r.fetch.Batches, b)
	}
}

// round applies and commits the records of ten minutes, and lets the worker save its snapshots.
func (r *rig) round(rng *rand.Rand) {
	r.now += 10 * minute
	for _, id := range both {
		r.offerMessy(rng, id, 1+rng.IntN(16))
	}
	r.must(r.worker.Step())
	r.must(r.worker.Flush())
	r.now += 1e9
	for range both {
		r.must(r.worker.Step())
	}
	r.must(r.worker.Flush())
}

func (r *rig) finish() {
	r.fetch.Events = []engine.Event{engine.Ended{}}
	r.must(r.worker.Step())
	r.must(r.worker.Flush())
	r.account()
}

func (r *rig) compare(name string, want *rig) {
	r.t.Helper()
	for i := range min(len(r.results), len(want.results)) {
		if !reflect.DeepEqual(r.results[i], want.results[i]) {
			r.t.Fatalf("%s: differs from an undisturbed run:\n%v, want\n%v", name, r.results[i], want.results[i])
		}
	}
	if len(r.results) != len(want.results) || len(r.results) == 0 {
		r.t.Fatalf("%s: differs from an undisturbed run: %d results, want %d", name, len(r.results), len(want.results))
	}
}

func TestKilledWorkersGiveTheSameBits(t *testing.T) {
	for i, text := range longSpecs {
		plan := longPlan(t, text)
		for seed := range uint64(testsize.Seeds(5, 200)) {
			calm, killed, kills := newRig(t, plan), newRig(t, plan), rand.New(rand.NewPCG(seed, 0))
			calm.unsaved = true
			for round := range uint64(16) {
				calm.round(rand.New(rand.NewPCG(seed, round+1)))
				if killed.round(rand.New(rand.NewPCG(seed, round+1))); kills.IntN(2) == 0 {
					killed.must(killed.restart(false))
				}
			}
			calm.finish()
			killed.finish()
			killed.compare(fmt.Sprintf("spec %d, seed %d", i, seed), calm)
			if killed.counts != calm.counts {
				t.Fatalf("spec %d, seed %d: differs from an undisturbed run: %+v, want %+v", i, seed, killed.counts, calm.counts)
			}
		}
	}
}

// stored is what a worker has left at its broker.
type stored struct {
	Commits []checkpoint.Committed
	Links   []state.Link
}

// The files have what another process stored after five rounds. Later releases have to continue from them, so
// they are never changed. Version 2 adds the description; a release that reads version 1 passes over that.
// Version 3 adds the supplement for numeric strings.
func TestStoredSnapshots(t *testing.T) {
	for i, text := range longSpecs[:4] {
		for version := 1; version <= 3; version++ {
			plan, file := longPlan(t, text), fmt.Sprintf("testdata/snapshot-v%d-%d.json", version, i)
			calm := newRig(t, plan)
			for round := range uint64(5) {
				calm.round(rand.New(rand.NewPCG(1, round)))
			}
			if _, err := os.Stat(file); err != nil && *record {
				text, _ := json.MarshalIndent(calm.stored(version), "", " ")
				calm.must(os.WriteFile(file, append(text, '\n'), 0o644))
			}
			var old stored
			text, err := os.ReadFile(file)
			calm.must(err)
			calm.must(json.Unmarshal(text, &old))
			if !reflect.DeepEqual(calm.stored(version).Links, old.Links) {
				t.Errorf("%s: this release writes other bytes", file)
			}
			next, respelled := calm.successor(plan, old), calm.successor(longPlan(t, strings.Replace(longSpecs[i], "(", "( ", 1)), old)
			calm.results = nil
			for _, r := range []*rig{calm, next, respelled} {
				r.round(rand.New(rand.NewPCG(1, 9)))
				r.finish()
			}
			next.compare(file, calm)
			respelled.compare(file+", with a space in a formula", calm)
		}
	}
}

// successor returns a worker that continues where r is, from what another process has stored there.
func (r *rig) successor(plan *planner.Plan, old stored) *rig {
	next := newRig(r.t, plan)
	next.state.Append(slices.Repeat([]state.Link{{}}, int(r.state.Extent().End))...) // up to where the pointers begin
	next.state.Append(old.Links...)
	next.commits, next.ends, next.now = map[stream.Partition]checkpoint.Committed{both[0]: old.Commits[0], both[1]: old.Commits[1]}, maps.Clone(r.ends), r.now
	next.must(next.restart(false))
	return next
}

func (r *rig) stored(version int) (s stored) {
	for _, id := range both {
		c := r.commits[id]
		k, _ := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
		found, _ := r.state.Load([]state.Pointer{k.Snapshot().Pointer})
		parts := found[k.Snapshot().Pointer]
		if version == 1 {
			parts[0], _, _ = shape.Split(parts[0])
		}
		if version == 2 {
			parts[0] = withoutSupplement(parts[0])
		}
		chain, base := state.Begin(parts[0], state.Extent{}, 0)
		_, panes := chain.Extend(parts[1])
		s.Commits, s.Links = append(s.Commits, c), append(s.Links, base, panes)
	}
	return s
}

// Without their records, open windows continue only from a snapshot that fits.
func TestSnapshotsThatCannotBeUsed(t *testing.T) {
	const base = "group_by: g, operations: [mean], "
	for _, tc := range []struct {
		spec string
		harm func(*rig)
		says string
	}{
		{"window: {size: 1h, grace: 1m}, min_sample_size: 2, small_sample: 'null'", nil, ""},
		{"window: 1h, min_sample_size: 50, small_sample: first_value", nil, ""},
		{"window: 1h, min_sample_size: 2, small_sample: first_value, series: s, aggregates: {d: delta(a)}", nil, "differs in group_by"},
		{"window: 2h, min_sample_size: 2, small_sample: first_value", nil, "differs in window"},
		{"window: 1h, min_sample_size: 2, small_sample: first_value", func(r *rig) { r.state.Damage(r.state.Extent().End - 1) }, "snapshot is damaged"},
		{"window: 1h, min_sample_size: 2, small_sample: first_value", func(r *rig) { r.state.Trim(math.MaxInt64) }, "no longer in the state topic"},
		{"window: 1h, min_sample_size: 2, small_sample: first_value", func(r *rig) { r.ends[both[0]]++ }, "snapshot ends at offset"},
		{"window: 1h, min_sample_size: 2, small_sample: first_value", func(r *rig) { r.plan.Offset = minute }, "different time zone data"},
	} {
		r := newRig(t, longPlan(t, base+"window: 1h, min_sample_size: 2, small_sample: first_value"))
		for round := range uint64(3) {
			r.round(rand.New(rand.NewPCG(1, round)))
		}
		if r.plan, r.results = longPlan(t, base+tc.spec), nil; tc.harm != nil {
			tc.harm(r)
		}
		if err := r.restart(false); (err == nil) != (tc.says == "") || !strings.Contains(fmt.Sprint(err), tc.says) {
			t.Fatalf("%s: wrong outcome of a restart: %v, want %q", tc.spec, err, tc.says)
		}
		r.must(r.restart(true))
		if r.finish(); (len(r.results) == 0) != (tc.says != "") {
			t.Errorf("%s, %q: %d results under --accept-offsets", tc.spec, tc.says, len(r.results))
		}
	}
}

// State in use is written again before the state topic's retention removes it.
func TestSnapshotsOfSilentPartitionsAreRenewed(t *testing.T) {
	r := newRig(t, longPlan(t, "window: 1mo, operations: [mean]"))
	r.round(rand.New(rand.NewPCG(1, 1)))
	old := r.state.Extent().End
	r.now += state.Refresh
	for range 4 {
		r.now += minute
		r.must(r.worker.Step())
	}
	r.state.Trim(old)
	if err := r.restart(false); err != nil {
		t.Fatalf("no commit points to a new snapshot: %v", err)
	}
}

// The clock stands still here, so a snapshot is committed only if it waits neither for the next search nor for the
// commit interval. The rig cannot restart without one, because its source keeps no committed records.
func TestOnlySnapshotsNearMaxReplayDoNotWait(t *testing.T) {
	for text, wantSnapshot := range map[string]bool{
		"window: 1mo, max_replay: 100":                true,
		"window: 1d, rollups: [1mo], max_replay: 100": true,
		"window: 1mo, max_replay: 1000":               false,
	} {
		plan := longPlan(t, text+", operations: [mean]")
		plan.Snapshots.Gap = 10e9
		plan.Snapshots.Next = 100 // So the records below make a snapshot due under any max_replay.
		r := newRig(t, plan)
		rng := rand.New(rand.NewPCG(1, 1))
		r.round(rng)
		r.must(r.restart(false))
		r.must(r.worker.Step()) // This finds no snapshot due, and postpones the next search.

		r.offerMessy(rng, both[0], 150)
		r.must(r.worker.Step())
		r.must(r.worker.Flush())
		for range 3 {
			r.must(r.worker.Step())
		}
		if err := r.restart(false); (err == nil) != wantSnapshot {
			t.Errorf("%s: a restart gives the error %v, want a new snapshot: %t", text, err, wantSnapshot)
		}
	}
}
