package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/internal/testkit"
	"github.com/aggrun/aggrun/spec"
)

// A new partition is read after its first commit, and no size commits while one replays. So if the first size
// paused a partition that a rollup still replays, to wait for the new one, the shard would never go on.
func TestNoPauseWhileARollupReplays(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Rollups = []spec.Rollup{{Name: "1h", Size: time.Hour, Sink: "hours"}} })
	plan = planner.Open(plan).With(func(p planner.Opened) { p.Cells = 1 })
	position := func(id int32, offset, replayOfRollup int64) checkpoint.Position {
		pos := checkpoint.Position{
			Partition: stream.Partition{Topic: "mount-az", ID: id}, Offset: offset, Committed: offset > 0, Stop: stream.None,
			End:        stream.End{Stable: 10, High: 10, Asked: 100e9},
			Checkpoint: checkpoint.Checkpoint{Replay: offset, Largest: stream.None, Closed: stream.None, Skipped: stream.None, Forgotten: stream.None},
		}
		if pos.Committed {
			pos.Checkpoint.Largest = 50e9
		}
		rollup := pos
		rollup.Checkpoint.Replay = replayOfRollup
		pos.Rollups = []checkpoint.Position{rollup}
		return pos
	}
	replays, fills, fresh := position(0, 10, 0), position(1, 10, 10), position(2, 0, 0)
	b := stream.Batch{Partition: fills.Partition, Next: 50}
	testkit.Lay(plan, &b, 1)
	for o := fills.Offset; o < b.Next; o++ {
		b.Offsets, b.Times, b.Schemas = append(b.Offsets, o), append(b.Times, (41+o)*1e9), append(b.Schemas, 1)
		b.Numbers[0] = append(b.Numbers[0], 1)
	}
	c := &told{fetches: []Fetch{
		{Now: 100e9, Events: []Event{
			Synced{Owned: []stream.Partition{replays.Partition, fills.Partition, fresh.Partition}, Counts: map[string]int32{"mount-az": 3}},
			Assigned{Positions: []checkpoint.Position{replays, fills, fresh}},
		}},
		{Now: 101e9, Batches: []stream.Batch{b}},
	}}
	w := NewWorker(plan, c, false)
	for len(c.fetches) > 0 {
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
	}
	if got := w.requestAll().Pause; !slices.Equal(got, []stream.Partition{fills.Partition}) {
		t.Errorf("paused %v, want only %v", got, fills.Partition)
	}
}
