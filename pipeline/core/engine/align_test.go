package engine

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// logs is a client that reads partitions from first to last, as kgo does: a poll brings share
// records of each partition that is not paused. Commits always succeed.
type logs struct {
	t       *testing.T
	plan    *planner.Plan
	times   [][]int64 // event times by partition and offset
	share   int       // records of a partition in a poll
	alone   bool      // a poll brings records of one partition only, in turn
	turn    int
	next    []int64
	reads   []bool
	now     int64
	results []stream.Result
	pauses  int
	lost    int // records that pauses cost, where a poll's share is buffered
}

func (l *logs) id(p int) stream.Partition { return stream.Partition{Topic: "mount-az", ID: int32(p)} }

func (l *logs) Poll(r Request) (Fetch, error) {
	l.now += 20e6
	f := Fetch{Now: l.now}
	if l.next == nil {
		l.next, l.reads = make([]int64, len(l.times)), make([]bool, len(l.times))
		f.Events = l.assign()
	}
	for _, id := range r.Resume {
		l.reads[id.ID] = true
	}
	for _, id := range r.Pause {
		l.reads[id.ID] = false
		l.pauses++
		l.lost += min(l.share, len(l.times[id.ID])-int(l.next[id.ID]))
	}
	for i := range l.reads {
		p := (l.turn + i) % len(l.reads)
		reads, from := l.reads[p], l.next[p]
		end := min(from+int64(l.share), int64(len(l.times[p])))
		if !reads || from == end {
			continue
		}
		b := stream.Batch{Partition: l.id(p), Next: end}
		testkit.Lay(l.plan, &b, 1)
		for o := from; o < end; o++ {
			b.Offsets, b.Times, b.Schemas = append(b.Offsets, o), append(b.Times, l.times[p][o]), append(b.Schemas, 1)
			b.Numbers[0] = append(b.Numbers[0], float64(o%97))
		}
		l.next[p] = end
		f.Batches = append(f.Batches, b)
		if l.alone {
			l.turn = p + 1
			break
		}
	}
	return f, nil
}

// assign assigns all partitions, to be read to the ends that they have.
func (l *logs) assign() []Event {
	owned, positions := []stream.Partition{}, []checkpoint.Position{}
	for p, times := range l.times {
		n := int64(len(times))
		owned = append(owned, l.id(p))
		positions = append(positions, checkpoint.Position{Partition: l.id(p), Stop: n, End: stream.End{Stable: n, High: n, Asked: l.now},
			Checkpoint: checkpoint.Checkpoint{Fingerprint: l.plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}})
	}
	counts := map[string]int32{"mount-az": int32(len(l.times))}
	return []Event{Synced{Owned: owned, Counts: counts}, Assigned{Positions: positions}}
}

func (l *logs) Commit(c *Commit) (bool, error) {
	for _, r := range c.Results {
		l.results = append(l.results, r.Clone())
	}
	return true, nil
}

// read reads everything, and gives the most group states that were held.
func (l *logs) read() (most int) {
	w := NewWorker(l.plan, l, true)
	for steps := 0; !w.Finished(); steps++ {
		if err := w.Step(); err != nil {
			l.t.Fatal(err)
		}
		most = max(most, w.Held())
		if steps > 1e6 {
			l.t.Fatal("not done")
		}
	}
	return most
}

// One of four partitions has a hundred times the records in the same span of event time, so the
// others are read far ahead of it. What they hold is bounded, the results are the same as
// without alignment, and little is read twice.
func TestSkewedPartitions(t *testing.T) {
	const windows, bound, share = 1000, 100, 50
	var times [4][]int64
	for i := range int64(windows) {
		for p := 1; p < 4; p++ {
			times[p] = append(times[p], i*1e9+int64(p))
		}
		for k := range int64(100) {
			times[0] = append(times[0], i*1e9+k*10e6)
		}
	}
	read := func(states int) (*logs, int) {
		l := &logs{t: t, times: times[:], share: share, now: 1e18}
		l.plan = testkit.CompiledFor(t, planner.Options{Cells: states})
		return l, l.read()
	}
	free, all := read(math.MaxInt)
	aligned, most := read(bound)
	if testkit.Bits(aligned.results) != testkit.Bits(free.results) || len(free.results) != windows {
		t.Errorf("%d results, not the %d there are without alignment", len(aligned.results), len(free.results))
	}
	records := windows * 103
	t.Logf("%d states at most (%d without alignment), %d pauses, %d of %d records read twice", most, all, aligned.pauses, aligned.lost, records)
	if most > 2*bound+4*share || all < windows {
		t.Errorf("held %d states, want %d at most; %d without alignment", most, 2*bound+4*share, all)
	}
	if aligned.pauses == 0 || aligned.lost*20 > records {
		t.Errorf("%d pauses, %d of %d records read twice", aligned.pauses, aligned.lost, records)
	}
}

// Which partitions are paused, and which go on.
func TestAlign(t *testing.T) {
	const now = int64(1e18)
	asked := stream.End{Stable: 10, High: 10, Asked: now}
	behind := partition{
		flow:     flowControl{resumed: true},
		idle:     idleness{activeSince: now},
		offsets:  offsets{bound: stream.None},
		progress: progress{latestEnd: stream.End{Stable: 99, High: 99, Asked: stream.None}},
	}
	far := behind
	far.progress.watermark = 100e9
	with := func(p partition, change func(*partition)) partition { change(&p); return p }
	paused := with(far, func(p *partition) { p.flow.paused, p.idle.activeSince = true, now-5e9 })
	for name, c := range map[string]struct {
		held  int
		parts []partition
		want  string
	}{
		"far ahead":                      {20, []partition{behind, far}, "[] [1]"},
		"not crowded":                    {19, []partition{behind, far}, "[] []"},
		"no more than twice the bound":   {99, []partition{behind, with(far, func(p *partition) { p.progress.watermark = 2e9 + 1 })}, "[] []"},
		"a little more":                  {99, []partition{behind, with(far, func(p *partition) { p.progress.watermark = 2e9 + 2 })}, "[] [1]"},
		"never had a record":             {99, []partition{with(behind, func(p *partition) { p.progress.watermark = stream.None }), far}, "[] [1]"},
		"nobody had one":                 {99, []partition{with(behind, func(p *partition) { p.progress.watermark = stream.None })}, "[] []"},
		"the furthest times there are":   {99, []partition{with(behind, func(p *partition) { p.progress.watermark = -1 << 62 }), with(far, func(p *partition) { p.progress.watermark = 1 << 62 })}, "[] [1]"},
		"not read yet":                   {99, []partition{behind, with(far, func(p *partition) { p.flow.resumed = false })}, "[] []"},
		"replays":                        {99, []partition{behind, with(far, func(p *partition) { p.offsets.committed = 5 })}, "[] []"},
		"ahead of one that replays":      {99, []partition{with(behind, func(p *partition) { p.offsets.committed = 5 }), far}, "[] [1]"},
		"read to its end":                {99, []partition{behind, with(far, func(p *partition) { p.offsets.bound = 0 })}, "[] []"},
		"paused, crowded":                {99, []partition{behind, paused}, "[] []"},
		"paused, neither":                {10, []partition{behind, paused}, "[] []"},
		"paused, room":                   {5, []partition{behind, paused}, "[1] []"},
		"the slowest is near":            {99, []partition{with(behind, func(p *partition) { p.progress.watermark = 99.5e9 }), paused}, "[1] []"},
		"the slowest is paused":          {99, []partition{far, with(paused, func(p *partition) { p.progress.watermark = 1 })}, "[1] [0]"},
		"both are paused":                {99, []partition{with(paused, func(p *partition) { p.progress.watermark = 1 }), paused}, "[0] []"},
		"the other was read to its stop": {99, []partition{with(behind, func(p *partition) { p.offsets.bound = 0 }), paused}, "[1] []"},
		"the other is idle":              {99, []partition{with(behind, func(p *partition) { p.progress.latestEnd, p.offsets.applied, p.idle.activeSince = asked, 10, now-10e9 }), paused}, "[1] []"},
		"the other has nothing, so far": {99, []partition{with(behind, func(p *partition) {
			p.progress.latestEnd, p.offsets.applied, p.idle.activeSince = asked, 10, now-10e9+1
		}), paused}, "[] []"},
		"the other is only waited for": {99, []partition{with(behind, func(p *partition) { p.offsets.applied, p.idle.activeSince = 99, now-10e9 }), paused}, "[1] []"},
		"the other is slow":            {99, []partition{with(behind, func(p *partition) { p.offsets.applied, p.idle.activeSince = 98, now-3600e9 }), paused}, "[] []"},
		"alone":                        {99, []partition{paused}, "[0] []"},
	} {
		sh := newShard(newCommon(testkit.CompiledFor(t, planner.Options{Cells: 10}), nil), "s", "s")
		sh.store, sh.anyPaused = windows.NewStore(sh.plan), true
		sh.store.Held = c.held
		for i := range c.parts {
			c.parts[i].ID = stream.Partition{Topic: "t", ID: int32(i)}
			sh.partitions = append(sh.partitions, &c.parts[i])
		}
		var r Request
		sh.align(now, &r)
		if got := fmt.Sprint(numbers(r.Resume), " ", numbers(r.Pause)); got != c.want {
			t.Errorf("%s: resumed and paused %s, want %s", name, got, c.want)
		}
		for _, id := range r.Resume {
			if p := sh.partitions[id.ID]; p.flow.paused || p.idle.activeSince != now {
				t.Errorf("%s: goes on as %+v", name, p)
			}
		}
	}
}

// A partition with very many groups may only be a small part of a window ahead, as long as there is a backlog.
func TestManyGroupsKeepPartitionsClose(t *testing.T) {
	for _, c := range []struct {
		held         int
		lead, unread int64
		wantPaused   bool
	}{
		{held: 10 * statesAhead, lead: 0.11e9, unread: 1e6, wantPaused: true},
		{held: 10 * statesAhead, lead: 0.09e9, unread: 1e6},
		{held: 10 * statesAhead, lead: 0.9e9, unread: 100},
		{held: 2 * statesAhead, lead: 0.9e9, unread: 1e6},
	} {
		sh := emptyShard(testkit.CompiledFor(t, planner.Options{Cells: 10}), 2)
		sh.store.Held = c.held
		slow := sh.partitions[0]
		slow.progress.watermark = 5e9
		slow.progress.latestEnd = stream.End{Stable: c.unread, High: c.unread, Asked: stream.None}
		fast := sh.partitions[1]
		fast.progress = slow.progress
		fast.progress.watermark += c.lead
		fast.flow.resumed = true
		fast.Held = c.held
		sh.align(0, new(Request))
		if fast.flow.paused != c.wantPaused {
			t.Errorf("%+v: paused is %t", c, fast.flow.paused)
		}
		slow.progress.watermark = fast.progress.watermark
		sh.align(0, new(Request))
		if fast.flow.paused {
			t.Errorf("%+v: still paused after the other partition has caught up", c)
		}
	}
}

func numbers(ids []stream.Partition) []int32 {
	out := []int32{}
	for _, id := range ids {
		out = append(out, id.ID)
	}
	slices.Sort(out)
	return out
}

// A paused partition is not idle, though its end was asked for.
func TestPausedIsNotSilent(t *testing.T) {
	sh := emptyShard(testkit.CompiledFor(t, planner.Options{}), 1)
	p := sh.partitions[0]
	p.progress.largestTime, p.offsets.applied, p.progress.latestEnd = 1, 10, stream.End{Stable: 10, High: 10, Asked: 100e9}
	if !sh.isIdle(p, 100e9) {
		t.Fatal("is not idle")
	}
	p.flow.paused = true
	if sh.isIdle(p, 100e9) {
		t.Error("left while it was paused")
	}
}

// A partition that brings nothing is dry after idle, or after ten seconds if idle is longer or
// off.
func TestDry(t *testing.T) {
	const now = int64(1e18)
	for _, c := range []struct{ idle, after time.Duration }{{0, 10 * time.Second}, {4 * time.Second, 4 * time.Second}, {time.Minute, 10 * time.Second}} {
		sh := emptyShard(testkit.Compiled(t, func(p *spec.Pipeline) { p.Idle = c.idle }), 1)
		p := sh.partitions[0]
		for _, early := range []int64{0, 1} {
			p.idle.activeSince = now - int64(c.after) + early
			if sh.isDry(p, now) != (early == 0) {
				t.Errorf("idle %v: dry is %v %v after the last record", c.idle, early != 0, time.Duration(now-p.idle.activeSince))
			}
		}
	}
}

// A rollup has its own max_groups, so it can refuse records that the first size accepts.
func TestDeadLettersOfARollupHoldUpTheirPartition(t *testing.T) {
	shards := make([]*shard, 2)
	for i := range shards {
		shards[i] = newShard(newCommon(testkit.Compiled(t, nil), nil), "s", "s")
		shards[i].partitions = []*partition{{}}
	}
	first, rollup := shards[0], shards[1]
	first.otherSizes = []*shard{rollup}
	first.letterLimit.Bytes = 100
	for bytes, want := range map[int64]bool{100: false, 101: true} {
		rollup.partitions[0].uncommitted.letterBytes = bytes
		if got := first.hoardsLetters(first.partitions[0]); got != want {
			t.Errorf("with %d bytes, got %t", bytes, got)
		}
	}
}
