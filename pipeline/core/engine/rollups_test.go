package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// replayOfRollup is a worker whose first size is crowded by a few windows. Its rollup replays the first
// partition, which has no new records. The second one has a backlog.
type replayOfRollup struct {
	*Worker
	t    *testing.T
	next int64 // of the second partition
	now  int64
}

func newReplayOfRollup(t *testing.T, more ...checkpoint.Position) *replayOfRollup {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Rollups = []spec.Rollup{{Name: "1h", Size: time.Hour, Sink: "hours"}} })
	plan = plan.With(func(p *planner.Plan) { p.Cells = 1 })
	all := append([]checkpoint.Position{withRollup(0, 10, 0, 10), withRollup(1, 10, 10, 1e6)}, more...)
	synced := Synced{Counts: map[string]int32{"mount-az": int32(len(all))}}
	for _, pos := range all {
		synced.Owned = append(synced.Owned, pos.Partition)
	}
	r := &replayOfRollup{Worker: NewWorker(plan, &told{}, false), t: t, next: 10, now: startOfReplay}
	r.step(Fetch{Events: []Event{synced, Assigned{Positions: all}}})
	return r
}

const startOfReplay = int64(1e15)

// withRollup is a position at an offset, whose rollup needs the records from replay on.
func withRollup(id int32, offset, replay, end int64) checkpoint.Position {
	pos := checkpoint.Position{
		Partition: stream.Partition{Topic: "mount-az", ID: id}, Offset: offset, Committed: offset > 0, Stop: stream.None,
		End:        stream.End{Stable: end, High: end, Asked: startOfReplay},
		Checkpoint: checkpoint.Checkpoint{Replay: offset, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None},
	}
	if pos.Committed {
		pos.Checkpoint.Largest = 50e9
	}
	rollup := pos
	rollup.Checkpoint.Replay = replay
	pos.Rollups = []checkpoint.Position{rollup}
	return pos
}

// step takes a second.
func (r *replayOfRollup) step(f Fetch) {
	f.Now, r.now = r.now, r.now+1e9
	r.client.(*told).fetches = []Fetch{f}
	if err := r.Step(); err != nil {
		r.t.Fatal(err)
	}
}

// poll brings 40 windows of the second partition, unless it is paused.
func (r *replayOfRollup) poll() {
	if r.request(); r.paused(testkit.P1) {
		r.step(Fetch{})
		return
	}
	b := stream.Batch{Partition: testkit.P1, Next: r.next + 40}
	testkit.Lay(r.firstSize().plan, &b, 1)
	for ; r.next < b.Next; r.next++ {
		b.Offsets, b.Times, b.Schemas = append(b.Offsets, r.next), append(b.Times, (41+r.next)*1e9), append(b.Schemas, 1)
		b.Numbers[0] = append(b.Numbers[0], 1)
	}
	r.step(Fetch{Batches: []stream.Batch{b}})
}

func (r *replayOfRollup) paused(id stream.Partition) bool {
	_, p := r.firstSize().find(id)
	return p.flow.paused
}

// A new partition is read after its first commit, and no size commits while one replays. So if the first size
// paused a partition that a rollup still replays, to wait for the new one, the shard would never go on.
func TestNoPauseWhileARollupReplays(t *testing.T) {
	r := newReplayOfRollup(t, withRollup(2, 0, 0, 10))
	r.poll()
	r.poll()
	if r.paused(testkit.P0) || !r.paused(testkit.P1) {
		t.Errorf("paused: the replayed partition %t, the other %t", r.paused(testkit.P0), r.paused(testkit.P1))
	}
}

// No window is written during the replay, however long that takes, so the backlog has to wait for it.
func TestBacklogWaitsWhileARollupReplays(t *testing.T) {
	r := newReplayOfRollup(t)
	for range 40 {
		r.poll()
	}
	if r.firstSize().store.Held != 40 {
		t.Errorf("%d windows are open, want those of one poll", r.firstSize().store.Held)
	}
}
