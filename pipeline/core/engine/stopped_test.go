package engine

import (
	"slices"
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

// refusing is a client whose partitions bring a record every 100 ms, each a second later in
// event time, as long as they are read. Some sinks refuse results.
type refusing struct {
	plan    *planner.Plan
	ids     []stream.Partition
	stop    int64 // of each, under --until-end; else None
	now     int64
	refuses map[string]bool
	next    map[stream.Partition]int64
	reading map[stream.Partition]bool
	tries   []int64  // when results were refused
	starts  []int64  // of the results that each commit holds
	sinks   []string // of the same results
	record  bool     // sinks refuse what one shard writes, not everything
	alone   bool     // no refused commit held two shards, except the first
}

func newRefusing(plan *planner.Plan, stop int64, ids ...stream.Partition) *refusing {
	return &refusing{plan: plan, ids: ids, stop: stop, now: 1e18, refuses: map[string]bool{}, next: map[stream.Partition]int64{}, reading: map[stream.Partition]bool{}, alone: true}
}

func (c *refusing) Poll(r Request) (Fetch, error) {
	f := Fetch{Now: c.now}
	if c.now += 100e6; c.now == 1e18+100e6 {
		f.Events = c.assigned()
	}
	for _, id := range r.Resume {
		c.reading[id] = true
	}
	for _, id := range r.Pause {
		c.reading[id] = false
	}
	for _, id := range c.ids {
		if c.reading[id] && (c.stop == stream.None || c.next[id] < c.stop) {
			at := c.next[id]
			f.Batches = append(f.Batches, *testkit.BatchOf(c.plan, id, at, []testkit.Event{{At: at * 1e9, Numbers: map[string]float64{"v0": 1}}}, "v0"))
			c.next[id]++
		}
	}
	return f, nil
}

func (c *refusing) assigned() []Event {
	counts, positions, end := map[string]int32{}, []checkpoint.Position(nil), stream.End{Asked: stream.None}
	if c.stop != stream.None {
		end = stream.End{Stable: c.stop, High: c.stop, Asked: c.now}
	}
	for _, id := range c.ids {
		counts[id.Topic] = max(counts[id.Topic], id.ID+1)
		positions = append(positions, checkpoint.Position{Partition: id, Stop: c.stop, End: end,
			Checkpoint: checkpoint.Checkpoint{Fingerprint: c.plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}})
	}
	return []Event{Synced{Owned: c.ids, Counts: counts}, Assigned{Positions: positions}}
}

func (c *refusing) Commit(k *Commit) (bool, error) {
	why := map[string]Refusal{}
	for _, r := range k.Results {
		if c.refuses[r.Sink] {
			why[r.Sink] = Refusal{r.Sink + " refuses", !c.record}
		}
	}
	if len(why) > 0 {
		c.alone = c.alone && (len(c.tries) == 0 || len(k.Offsets) == 1)
		c.tries = append(c.tries, c.now)
		return false, &Refused{why}
	}
	for _, r := range k.Results {
		c.starts, c.sinks = append(c.starts, r.Start), append(c.sinks, r.Sink)
	}
	return true, nil
}

// steps runs the worker for some time.
func (c *refusing) steps(t *testing.T, w *Worker, d time.Duration) {
	t.Helper()
	for until := c.now + int64(d); c.now < until; {
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
	}
}

// of gives the starts of a sink's results, s.
func (c *refusing) of(sink string) (all []int64) {
	for i, s := range c.starts {
		if c.sinks[i] == sink {
			all = append(all, s/1e9)
		}
	}
	return all
}

var (
	azimuth   = stream.Partition{Topic: "mount-az", ID: 0}
	elevation = stream.Partition{Topic: "mount-el", ID: 0}
)

func seconds(p *spec.Pipeline) {
	p.Sources[0].Topics, p.Operations = []string{"mount-*"}, []string{"mean"}
	p.Window, p.Idle, p.MinSample, p.Sink.Topic = spec.Window{Size: time.Second}, 0, 1, "{topic}-aggregated"
}

// A refused shard is tried alone after 1 s, 2 s, 4 s and so on, up to a minute, and is not read.
// The others go on. So does the shard when its sink accepts results again.
func TestStopped(t *testing.T) {
	c := newRefusing(testkit.Compiled(t, seconds), stream.None, azimuth, elevation)
	w := NewWorker(c.plan, c, false)
	c.steps(t, w, 5*time.Second)
	c.refuses["mount-az-aggregated"] = true
	c.steps(t, w, 10*time.Minute)
	for i, gap := range []int64{1e9, 2e9, 4e9, 8e9, 16e9, 32e9, 60e9, 60e9, 60e9} {
		if got := c.tries[i+1] - c.tries[i]; got < gap || got > gap+300e6 {
			t.Errorf("try %d after %v, want %v", i+1, time.Duration(got), time.Duration(gap))
		}
	}
	all := w.Holds()
	if want := (Hold{"mount-az-aggregated", "mount-az-aggregated", "mount-az-aggregated refuses", c.tries[0], c.tries[len(c.tries)-1] + 60e9, ""}); len(all) != 1 ||
		all[0].Since/1e9 != want.Since/1e9 || all[0].Next/1e9 != want.Next/1e9 || all[0].Shard != want.Shard || all[0].Sink != want.Sink || all[0].Reason != want.Reason {
		t.Errorf("stopped: %+v, want about %+v", all, want)
	}
	if c.next[azimuth] > 70 || c.next[elevation] < 6000 || !c.alone {
		t.Errorf("read %v, tried alone: %v", c.next, c.alone)
	}
	if n := len(c.of("mount-el-aggregated")); n < 5900 {
		t.Errorf("%d results of the other shard", n)
	}
	clear(c.refuses)
	c.steps(t, w, 2*time.Minute)
	if len(w.Holds()) > 0 {
		t.Errorf("still stopped: %+v", w.Holds())
	}
	for sink, least := range map[string]int{"mount-az-aggregated": 500, "mount-el-aggregated": 7000} {
		starts := c.of(sink)
		for i, at := range starts {
			if at != int64(i) {
				t.Fatalf("%s: window %d follows %v", sink, at, starts[max(0, i-3):i])
			}
		}
		if len(starts) < least {
			t.Errorf("%s: %d results", sink, len(starts))
		}
	}
}

// A blocked shard starts again without a backoff when its partitions are assigned again.
func TestStoppedBeginsAnew(t *testing.T) {
	c := newRefusing(testkit.Compiled(t, seconds), stream.None, azimuth, elevation)
	w := NewWorker(c.plan, c, false)
	c.refuses["mount-az-aggregated"] = true
	c.steps(t, w, 5*time.Second)
	if len(w.Holds()) != 1 {
		t.Fatalf("stopped: %+v", w.Holds())
	}
	Lost{[]stream.Partition{azimuth}}.apply(w.firstSize())
	for _, e := range c.assigned()[1:] {
		e.apply(w.firstSize())
	}
	if len(w.Holds()) != 0 {
		t.Errorf("stopped: %+v", w.Holds())
	}
}

// partitions is a worker with shards that are single partitions of one sink, and one shard of
// another sink.
func partitions(t *testing.T, n int, stop int64) (*refusing, *Worker) {
	ids := []stream.Partition{elevation}
	for i := range n {
		ids = append(ids, stream.Partition{Topic: "mount-az", ID: int32(i)})
	}
	slices.SortFunc(ids, stream.Partition.Compare)
	c := newRefusing(testkit.Compiled(t, func(p *spec.Pipeline) { seconds(p); p.Shard, p.GroupBy = spec.ShardPartition, []string{"$partition"} }), stop, ids...)
	c.refuses["mount-az-aggregated"] = true
	return c, NewWorker(c.plan, c, false)
}

// If a sink refuses whatever is written to it, one shard is tried for all. So many blocked
// shards hold the others up no more than one does.
func TestStoppedShardsOfASink(t *testing.T) {
	const n = 50
	c, w := partitions(t, n, stream.None)
	c.steps(t, w, 10*time.Minute)
	if got := len(c.tries); len(w.Holds()) != n || !c.alone || got > 20 {
		t.Errorf("%d are stopped after %d tries, alone: %v", len(w.Holds()), got, c.alone)
	}
	if n := len(c.of("mount-el-aggregated")); n < 5900 {
		t.Errorf("%d results of the other sink", n)
	}
	wantHealed(t, c, w, n*100*time.Millisecond)
}

// If a sink refuses what one shard writes, each shard is tried by itself, in the end once a
// minute.
func TestStoppedShardsOfASinkEach(t *testing.T) {
	c, w := partitions(t, 3, stream.None)
	c.record = true
	c.steps(t, w, 10*time.Minute)
	if got := len(c.tries); len(w.Holds()) != 3 || !c.alone || got < 3*14 || got > 3*16 {
		t.Errorf("%d are stopped after %d tries, alone: %v", len(w.Holds()), got, c.alone)
	}
	wantHealed(t, c, w, time.Second)
}

// wantHealed checks that all shards go on when the first of them is due: within some time, which
// is as many steps as there are shards.
func wantHealed(t *testing.T, c *refusing, w *Worker, within time.Duration) {
	t.Helper()
	clear(c.refuses)
	next := slices.MinFunc(w.Holds(), func(a, b Hold) int { return int(a.Next - b.Next) }).Next
	c.steps(t, w, time.Duration(next-c.now)+within+time.Second)
	if len(w.Holds()) > 0 {
		t.Errorf("%d still stopped, %v after one went through", len(w.Holds()), within)
	}
}

// Under --until-end, one last try counts for all shards of the sink.
func TestStoppedShardsOfASinkUntilEnd(t *testing.T) {
	const n = 50
	c, w := partitions(t, n, 20)
	var err error
	for err == nil && c.now < 1e18+100e9 {
		err = w.Step()
	}
	if err == nil || strings.Count(err.Error(), "results for topic mount-az, partition ") != n || len(c.tries) > 10 {
		t.Errorf("after %d tries: %v", len(c.tries), err)
	}
}

// Under --until-end the other shards are finished, each blocked shard is tried once more, and
// the error names it.
func TestStoppedUntilEnd(t *testing.T) {
	c := newRefusing(testkit.Compiled(t, seconds), 100, azimuth, elevation)
	w := NewWorker(c.plan, c, true)
	c.refuses["mount-az-aggregated"] = true
	var err error
	for err == nil && c.now < 1e18+100e9 {
		err = w.Step()
		if w.Finished() {
			t.Fatal("finished with a stopped shard")
		}
	}
	want := "results for mount-az-aggregated: mount-az-aggregated refuses. Everything else is committed and no record is lost, so fix this and run the pipeline again"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if n := len(c.of("mount-el-aggregated")); n != 100 {
		t.Errorf("%d results of the other shard, want 100", n)
	}
	if n := len(c.tries); c.now-c.tries[n-1] > 200e6 {
		t.Errorf("the last try was %v before", time.Duration(c.now-c.tries[n-1]))
	}
}

// A shard whose last try succeeds is read to its end as well.
func TestStoppedUntilEndHeals(t *testing.T) {
	c := newRefusing(testkit.Compiled(t, seconds), 100, azimuth, elevation)
	w := NewWorker(c.plan, c, true)
	c.refuses["mount-az-aggregated"] = true
	c.steps(t, w, 9*time.Second)
	clear(c.refuses)
	for !w.Finished() && c.now < 1e18+100e9 {
		c.steps(t, w, 100*time.Millisecond)
	}
	if !w.Finished() || len(c.of("mount-az-aggregated")) != 100 {
		t.Errorf("finished: %v, %d results", w.Finished(), len(c.of("mount-az-aggregated")))
	}
}

// Values that a blocked shard keeps for exact quantiles do not end the pipeline. Values beyond
// max_samples in the other shards do.
func TestStoppedKeepsSamples(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		seconds(p)
		p.Operations, p.Window.Size, p.MaxSamples = []string{"median"}, 4*time.Second, 100
	})
	c := newRefusing(plan, stream.None, azimuth, elevation)
	w := NewWorker(c.plan, c, false)
	c.refuses["mount-az-aggregated"] = true
	c.steps(t, w, 10*time.Second)
	plan.MaxSamples = 5 // the blocked shard has as many, and the other one up to 5
	c.steps(t, w, time.Minute)
	if n := len(c.of("mount-el-aggregated")); n < 100 {
		t.Errorf("%d results of the other shard", n)
	}
	plan.MaxSamples = 2
	var err error
	for err == nil && c.now < 1e18+100e9 {
		err = w.Step()
	}
	if err == nil || !strings.Contains(err.Error(), "max_samples (2") {
		t.Errorf("got %v, want one of max_samples", err)
	}
}

// What a blocked shard holds takes no room from the shards that are read.
func TestStoppedCrowdsNobody(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		seconds(p)
		p.Operations, p.Window.Size, p.MaxSamples = []string{"median"}, 4*time.Second, 1000
	})
	c := newRefusing(plan, stream.None, azimuth, elevation)
	w := NewWorker(c.plan, c, false)
	c.refuses["mount-az-aggregated"] = true
	c.steps(t, w, 10*time.Second)
	halted, all := w.firstSize().byName["mount-az-aggregated"].heldInWindows(), windows.Holding{Cells: w.firstSize().store.Held, Values: w.firstSize().store.Samples}
	if halted != w.firstSize().pending.heldBlocked || halted.Cells == 0 || halted.Values == 0 || all.Cells < halted.Cells || all.Values < halted.Values {
		t.Fatalf("%+v of %+v are held by the blocked shard, counted as %+v", halted, all, w.firstSize().pending.heldBlocked)
	}
	plan.Cells, plan.MaxSamples = (all.Cells-halted.Cells)/2+1, 2*(all.Values-halted.Values)
	if w.firstSize().store.Crowded() || all.Cells/2 < plan.Cells || all.Values <= plan.MaxSamples/2 {
		t.Errorf("crowded: %v, by %+v where there is room for %d states and %d values", w.firstSize().store.Crowded(), all, plan.Cells, plan.MaxSamples)
	}
	plan.MaxSamples = 1000
	clear(c.refuses)
	c.steps(t, w, 2*time.Minute)
	if w.firstSize().pending.heldBlocked != (windows.Holding{}) {
		t.Errorf("nothing is blocked, and %+v are held", w.firstSize().pending.heldBlocked)
	}
}

// It is an error if a client names a sink to which nothing was written.
func TestRefusedOfNoShard(t *testing.T) {
	w := NewWorker(testkit.Compiled(t, seconds), nil, false)
	err := w.blockRefused(w.firstSize(), &Refused{map[string]Refusal{"b": {Reason: "two"}, "a": {Reason: "one"}}}, true)
	if err == nil || !strings.HasSuffix(err.Error(), "one; two") {
		t.Errorf("got %v", err)
	}
}
