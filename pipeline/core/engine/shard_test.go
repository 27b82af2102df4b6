package engine

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// row is one record of the twin's input.
type row struct {
	at     int64
	values [2]float64
}

// twin computes one window in the simplest way.
func twin(parts [][]row, start, size int64) (count int64, mean, median, first float64) {
	var all []row
	for _, p := range parts {
		for _, r := range p {
			if r.at >= start && r.at < start+size {
				all = append(all, r)
			}
		}
	}
	sort.SliceStable(all, func(i, j int) bool { return all[i].at < all[j].at })
	var vs []float64
	for _, r := range all {
		if v := r.values[1]; v == v {
			vs = append(vs, v)
		}
	}
	if len(vs) == 0 {
		return int64(len(all)), math.NaN(), math.NaN(), math.NaN()
	}
	sum := 0.0
	for _, v := range vs {
		sum += v
	}
	first = vs[0]
	slices.Sort(vs)
	median = (vs[(len(vs)-1)/2] + vs[len(vs)/2]) / 2
	if len(vs) == 1 {
		return int64(len(all)), first, first, first // below min_sample_size
	}
	return int64(len(all)), sum / float64(len(vs)), median, first
}

func randomParts(r *rand.Rand, n int) [][]row {
	parts := make([][]row, n)
	for p := range parts {
		at := int64(0)
		for range r.IntN(60) {
			at += r.Int64N(300e6)
			rec := row{at: max(0, at-r.Int64N(200e6)), values: [2]float64{float64(r.IntN(100)), float64(r.IntN(1000))}}
			if r.IntN(5) == 0 {
				rec.values[1] = math.NaN()
			}
			parts[p] = append(parts[p], rec)
		}
	}
	return parts
}

// feed gives the partitions' rows to a shard, cut and interleaved at random.
func feed(r *rand.Rand, t *shard, parts [][]row) {
	next := make([]int, len(parts))
	for left := true; left; {
		left = false
		for p := range parts {
			if next[p] == len(parts[p]) {
				continue
			}
			left = true
			n := min(1+r.IntN(10), len(parts[p])-next[p])
			b := &stream.Batch{Partition: t.partitions[p].ID, Next: int64(next[p] + n)}
			testkit.Lay(t.plan, b, 2)
			for i := next[p]; i < next[p]+n; i++ {
				b.Offsets = append(b.Offsets, int64(i))
				b.Times = append(b.Times, parts[p][i].at)
				b.Schemas = append(b.Schemas, 1)
				for c := range b.Numbers {
					b.Numbers[c] = append(b.Numbers[c], parts[p][i].values[c])
				}
			}
			next[p] += n
			if err := t.applyBatch(t.partitions[p], b, 1e18); err != nil {
				panic(err)
			}
		}
	}
}

func emptyShard(plan *planner.Plan, parts int) *shard {
	t := newShard(newCommon(plan, windows.NewStore(plan)), "mount-az-aggregated", "mount-az-aggregated")
	for p := range parts {
		t.restore(checkpoint.Position{Partition: stream.Partition{Topic: "mount-az", ID: int32(p)}, Stop: stream.None,
			Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}}, 0)
	}
	return t
}

// However the input is cut and interleaved, the bits are the same, and equal those of the twin.
func TestShardRechunked(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Operations = []string{"mean", "median", "count", "first", "stdev"}
		p.Window.Size = time.Second
	})
	r := rand.New(rand.NewPCG(9, 10))
	for range testsize.Rounds(80, 300) {
		parts := randomParts(r, 1+r.IntN(4))
		want := ""
		for try := range 3 {
			sh := emptyShard(plan, len(parts))
			feed(r, sh, parts)
			sh.closedThrough = math.MaxInt64
			rs := sh.computed(math.MaxInt)
			if try == 0 {
				want = testkit.Bits(rs)
				compareTwin(t, rs, parts)
			} else if got := testkit.Bits(rs); got != want {
				t.Fatalf("another cut gave\n%s\nnot\n%s", got, want)
			}
		}
	}
}

func compareTwin(t *testing.T, rs []stream.Result, parts [][]row) {
	t.Helper()
	seen := int64(0)
	for _, res := range rs {
		count, mean, median, _ := twin(parts, res.Start, res.End-res.Start)
		seen += count
		v := res.Fields[0][5:] // the second field's
		if res.Count != count || !same(v[0], mean) || !same(v[1], median) {
			t.Fatalf("window %d: count %d mean %v median %v, want %d %v %v", res.Start, res.Count, v[0], v[1], count, mean, median)
		}
	}
	all := 0
	for _, p := range parts {
		all += len(p)
	}
	if seen != int64(all) {
		t.Fatalf("windows hold %d of %d records", seen, all)
	}
}

func same(a, b float64) bool {
	return a == b || a != a && b != b || math.Abs(a-b) < 1e-12*math.Abs(b)
}

// Below min_sample_size an operation gives the value with the earliest event time, in whatever
// partition it is, or none.
func TestSmallSample(t *testing.T) {
	parts := [][]row{{{at: 500e6, values: [2]float64{1, 50}}}, {{at: 200e6, values: [2]float64{2, 20}}, {at: 300e6, values: [2]float64{3, math.NaN()}}}}
	for _, c := range []struct {
		small spec.SmallSample
		want  string
	}{{spec.FirstValue, "[2 3 20 2]"}, {spec.NullValue, "[2 3 NaN 2]"}} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Operations, p.MinSample, p.SmallSample = []string{"mean", "count"}, 3, c.small
		})
		sh := emptyShard(plan, 2)
		feed(rand.New(rand.NewPCG(1, 1)), sh, parts)
		sh.closedThrough = math.MaxInt64
		if got := fmt.Sprint(sh.computed(math.MaxInt)[0].Fields[0]); got != c.want {
			t.Errorf("%s: got %s, want %s", c.small, got, c.want)
		}
	}
}

// Only the operations of kafka-aggregator give the first value. The first list is computed of few
// records at once, the second of accumulators.
func TestSmallSampleOfOtherOperations(t *testing.T) {
	parts := [][]row{{{at: 500e6, values: [2]float64{230, 50}}}, {{at: 200e6, values: [2]float64{math.NaN(), 20}}}}
	for _, c := range []struct {
		operations string
		small      spec.SmallSample
		want       string
	}{
		{"range var_pop stddev_samp sum stdev max", spec.FirstValue, "[0 0 NaN 230 230 230 30 225 21.213203435596427 70 20 20]"},
		{"last first q3 last_time", spec.FirstValue, "[230 230 230 0.5 50 20 20 0.5]"},
		{"range sum count", spec.NullValue, "[NaN NaN 1 NaN NaN 2]"},
		{"last count last_time", spec.NullValue, "[NaN 1 0.5 NaN 2 0.5]"},
	} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Operations, p.MinSample, p.SmallSample = strings.Fields(c.operations), 3, c.small
		})
		sh := emptyShard(plan, 2)
		feed(rand.New(rand.NewPCG(1, 1)), sh, parts)
		sh.closedThrough = math.MaxInt64
		if got := fmt.Sprint(sh.computed(math.MaxInt)[0].Fields[0]); got != c.want {
			t.Errorf("%s, %s: got %s, want %s", c.operations, c.small, got, c.want)
		}
	}
}

// Shards with different numbers of fields share group states. Each result has the fields of its
// own shard, and a field without a value still has a count.
func TestShardsOfUnlikeWidth(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Operations = []string{"count", "max"} })
	cs := windows.NewStore(plan)
	wide, narrow := newShard(newCommon(plan, cs), "w", "wide-aggregated"), newShard(newCommon(plan, cs), "n", "narrow-aggregated")
	for _, sh := range []*shard{wide, narrow} {
		for id := range int32(2) {
			sh.restore(checkpoint.Position{Partition: stream.Partition{Topic: sh.sink[:len(sh.sink)-11], ID: id}, Stop: stream.None,
				Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}}, 0)
		}
	}
	for round := range int64(3) {
		for sh, width := range map[*shard]int{wide: 3, narrow: 1} {
			for _, p := range sh.partitions {
				b := &stream.Batch{Partition: p.ID, Offsets: []int64{round}, Next: round + 1, Times: []int64{round * 1e9}, Schemas: []int32{1}}
				testkit.Lay(plan, b, width)
				for i := range b.Numbers {
					b.Numbers[i] = []float64{5}
				}
				if err := sh.applyBatch(p, b, 1e18); err != nil {
					t.Fatal(err)
				}
			}
			sh.closedThrough = (round + 1) * 1e9
			rs := sh.computed(math.MaxInt)
			if len(rs) != 1 || len(rs[0].Fields[0]) != 2*width {
				t.Fatalf("%s: %+v, want one result of %d values", sh.sink, rs, 2*width)
			}
			sh.committedThrough = sh.closedThrough
			sh.kind.dropCommitted()
		}
	}
	b := &stream.Batch{Partition: narrow.partitions[0].ID, Offsets: []int64{9}, Next: 10, Times: []int64{9e9}, Schemas: []int32{1}}
	testkit.Lay(plan, b, 1)
	b.Numbers[0] = []float64{1}
	if err := narrow.applyBatch(narrow.partitions[0], b, 1e18); err != nil {
		t.Fatal(err)
	}
	grown := &stream.Batch{Partition: narrow.partitions[1].ID, Next: 3}
	testkit.Lay(plan, grown, 2)
	if err := narrow.applyBatch(narrow.partitions[1], grown, 1e18); err != nil {
		t.Fatal(err)
	}
	narrow.closedThrough = 10e9
	if got := fmt.Sprint(narrow.computed(math.MaxInt)[0].Fields[0]); got != "[1 1 0 NaN]" {
		t.Errorf("a field that joined: got %s, want [1 1 0 NaN]", got)
	}
}

// Bad records with ever new schema ids do not fill the metadata. When they are read again, their
// ids are not mistaken for deleted schemas.
func TestManyUnknownSchemas(t *testing.T) {
	plan := testkit.Compiled(t, nil)
	bad := func(from, to int64) *stream.Batch {
		b := &stream.Batch{Partition: stream.Partition{Topic: "mount-az", ID: 0}, Next: to}
		for at := from; at < to; at++ {
			b.Bad = append(b.Bad, stream.BadRecord{Offset: at, Unknown: true, Schema: int32(at * 7), Reason: "unknown"})
		}
		return b
	}
	live := emptyShard(plan, 1)
	early := &stream.Batch{Partition: stream.Partition{Topic: "mount-az", ID: 0}, Offsets: []int64{0}, Next: 1, Times: []int64{1}, Schemas: []int32{1}}
	for _, b := range []*stream.Batch{early, bad(1, 5000)} {
		if err := live.applyBatch(live.partitions[0], b, 1e18); err != nil {
			t.Fatal(err)
		}
	}
	text := live.partitions[0].checkpoint(live, stream.None).Encode(5000)
	if len(text) > 1000 {
		t.Errorf("the metadata has %d bytes", len(text))
	}
	again, err := checkpoint.DecodeCheckpoint(text, 5000)
	if err != nil {
		t.Fatal(err)
	}
	replay := newShard(newCommon(plan, windows.NewStore(plan)), "mount-az-aggregated", "mount-az-aggregated")
	replay.restore(checkpoint.Position{Partition: stream.Partition{Topic: "mount-az", ID: 0}, Offset: 5000, Checkpoint: again, Stop: stream.None}, 0)
	for _, b := range []*stream.Batch{early, bad(1, 5000)} {
		if err := replay.applyBatch(replay.partitions[0], b, 1e18); err != nil {
			t.Error(err)
		}
	}
	if n := len(replay.partitions[0].uncommitted.deadLetters); n != 0 {
		t.Errorf("a replay made %d dead letters", n)
	}
}

// A replay leaves out exactly the rows that were refused for their schema ids, however they are
// spread over windows.
func TestReplayLeavesOutRefused(t *testing.T) {
	const rows = 400
	plan := testkit.Compiled(t, nil)
	r := rand.New(rand.NewPCG(21, 22))
	for range 50 {
		sh := emptyShard(plan, 1)
		p := sh.partitions[0]
		p.offsets.committed = rows + 10
		last := r.Int64N(rows)
		p.replay.unknownSchemas.Add(7, last)
		var events []testkit.Event
		for range rows {
			events = append(events, testkit.Event{At: r.Int64N(3e9), Numbers: map[string]float64{"v0": 1}})
		}
		b := testkit.BatchOf(plan, p.ID, 0, events, "v0")
		want := map[int64]int64{}
		for i := range b.Schemas {
			if r.IntN(4) == 0 {
				b.Schemas[i] = 7
			}
			if b.Schemas[i] != 7 || b.Offsets[i] > last {
				want[plan.Pane(b.Times[i])]++
			}
		}
		if err := sh.applyBatch(p, b, 1e18); err != nil {
			t.Fatal(err)
		}
		sh.closedThrough = 10e9
		got := map[int64]int64{}
		for _, r := range sh.computed(rows) {
			got[r.Start] = r.Count
		}
		if !maps.Equal(got, want) {
			t.Fatalf("windows hold %v, want %v", got, want)
		}
	}
}

// Closed-through is taken back when a partition that was idle for it comes back, even
// if the answer about its end is too old by then. Committed-through stays.
func TestWhoLeftComesBack(t *testing.T) {
	for _, c := range []struct {
		waits   int64 // ns, without an answer about ends
		commits bool
		want    int64
	}{{0, false, 2e9}, {5e9, false, 2e9}, {0, true, 500e9}, {5e9, true, 500e9}} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
		sh, now := emptyShard(plan, 2), int64(1000e9)
		goes, left := sh.partitions[0], sh.partitions[1]
		read := func(p *partition, at int64) {
			b := testkit.BatchOf(plan, p.ID, p.offsets.applied, []testkit.Event{{At: at, Numbers: map[string]float64{"v0": 1}}}, "v0")
			if err := sh.applyBatch(p, b, now); err != nil {
				t.Fatal(err)
			}
		}
		goes.progress.latestEnd.Asked, left.progress.latestEnd.Asked = stream.None, stream.None
		read(left, 1e9)
		now += plan.Idle
		left.progress.latestEnd = stream.End{Stable: left.offsets.applied, High: left.offsets.applied, Asked: now}
		read(goes, 500e9)
		sh.advanceClosedThrough(now)
		if sh.closedThrough != 500e9 {
			t.Fatalf("closed-through is %d while a partition has left", sh.closedThrough)
		}
		if c.commits {
			sh.commitAll()
		}
		now += c.waits
		read(goes, 500e9)
		sh.advanceClosedThrough(now)
		read(left, 2e9)
		sh.advanceClosedThrough(now)
		if sh.closedThrough != c.want {
			t.Errorf("%+v: closed-through is %d", c, sh.closedThrough)
		}
	}
}

// Once everything closed is committed, the next windows close by what all partitions have read,
// and are not taken back.
func TestDecidedIsNotTakenBack(t *testing.T) {
	sh := emptyShard(testkit.Compiled(t, nil), 1)
	p := sh.partitions[0]
	for _, c := range []struct {
		through int64
		left    bool
	}{{4e9, true}, {5e9, false}} {
		sh.closedThrough, p.idle.notWaitedFor = 5e9, true
		sh.raiseCommittedThrough(c.through)
		if p.idle.notWaitedFor != c.left || sh.committedThrough != c.through {
			t.Errorf("through %d: left is %v", c.through, p.idle.notWaitedFor)
		}
	}
}

// commitAll computes the results of all closed windows, and takes them for committed.
func (s *shard) commitAll() {
	_, through := s.emit(math.MaxInt)
	s.store.Compute(len(s.store.Results()))
	s.raiseCommittedThrough(through)
}

// computed gives the results that emit lists, with their values.
func (s *shard) computed(most int) []stream.Result {
	results, _ := s.emit(most)
	s.store.Compute(len(s.store.Results()))
	return results
}
