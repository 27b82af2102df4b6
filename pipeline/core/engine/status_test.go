package engine

import (
	"reflect"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The state of a worker when it takes up a shard of two partitions, reads one of them, and loses
// the other.
func TestStatus(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	begins := func(id stream.Partition, replay int64) checkpoint.Position {
		end := stream.End{Stable: 5, High: 5, Asked: 101e9}
		return checkpoint.Position{Partition: id, Offset: 5, Committed: true, Stop: stream.None, End: end, Checkpoint: checkpoint.Checkpoint{
			Fingerprint: plan.Fingerprint, Replay: replay, Largest: 40e9, CommittedThrough: 30e9, Skipped: stream.None, Forgotten: stream.None,
		}}
	}
	counts := map[string]int32{"mount-az": 2}
	c := &told{fetches: []Fetch{
		{Now: 100e9, Events: []Event{Synced{Owned: []stream.Partition{testkit.P0, testkit.P1}, Counts: counts}}},
		{Now: 101e9, Events: []Event{Assigned{Positions: []checkpoint.Position{begins(testkit.P0, 3), begins(testkit.P1, 5)}, Counts: counts}}},
		{Now: 102e9, Batches: []stream.Batch{{Partition: testkit.P0, Next: 4, End: stream.End{Stable: 7, High: 7, Asked: 102e9}, Offsets: []int64{3}, Times: []int64{39e9}, Schemas: []int32{1}}}},
		{Now: 103e9, Batches: []stream.Batch{{Partition: testkit.P0, Next: 7, Offsets: []int64{4, 5}, Times: []int64{40e9, 52e9}, Schemas: []int32{1, 1}}}},
		{Now: 104e9, Events: []Event{Lost{Partitions: []stream.Partition{testkit.P1}}, Synced{Owned: []stream.Partition{testkit.P0}, Counts: counts}}},
	}}
	w := NewWorker(plan, c, false)
	step := func() Status {
		t.Helper()
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
		return w.Status()
	}
	if s := step(); s.Joined || len(s.Shards) > 0 || s.Now != 100e9 {
		t.Errorf("nothing is taken up yet: %+v", s)
	}
	partition := func(id stream.Partition, committed, applied, replay, largest, watermark, active int64) PartitionStatus {
		return PartitionStatus{Partition: id, Committed: committed, Applied: applied, Replay: replay, Largest: largest, Watermark: watermark, Active: active, Stop: stream.None}
	}
	is := func(closed int64, s ShardStatus, partitions ...PartitionStatus) Status {
		s.Shard, s.Sink, s.Need, s.ClosedThrough, s.CommittedThrough = "mount-az-aggregated", "mount-az-aggregated", 2, closed, closed
		s.Partitions = partitions
		s.ByClock = stream.None
		s.Idle = 10e9
		s.BehindClock = 10e9
		return Status{Joined: true, Cells: s.Cells, Shards: []ShardStatus{s}}
	}
	for i, want := range []Status{
		is(30e9, ShardStatus{Owned: 2, SplitSince: stream.None, Watermark: stream.None, Due: stream.None, Replaying: true},
			partition(testkit.P0, 5, 3, 3, 40e9, stream.None, 101e9), partition(testkit.P1, 5, 5, 5, 40e9, 40e9, 101e9)),
		is(30e9, ShardStatus{Owned: 2, SplitSince: stream.None, Watermark: stream.None, Due: 40e9, Replaying: true, Panes: 1, Cells: 1},
			partition(testkit.P0, 5, 4, 3, 40e9, stream.None, 101e9), partition(testkit.P1, 5, 5, 5, 40e9, 40e9, 101e9)),
		is(40e9, ShardStatus{Owned: 2, SplitSince: stream.None, Watermark: 40e9, Due: 50e9, Panes: 2, Cells: 2},
			partition(testkit.P0, 7, 7, 4, 52e9, 52e9, 103e9), partition(testkit.P1, 5, 5, 5, 40e9, 40e9, 101e9)),
		is(40e9, ShardStatus{Owned: 1, SplitSince: 104e9, Watermark: 52e9, Due: 50e9, Panes: 2, Cells: 2},
			partition(testkit.P0, 7, 7, 4, 52e9, 52e9, 103e9)),
	} {
		want.Now = int64(101+i) * 1e9
		got := step()
		for j := range got.Shards {
			for k := range got.Shards[j].Partitions {
				got.Shards[j].Partitions[k].End = stream.End{}
				got.Shards[j].Partitions[k].Asks = false
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("after step %d:\n%+v\nwant\n%+v", i+1, got, want)
		}
	}
}

// A window is due at its end plus grace. Once it is written, the next one counts.
func TestDue(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size, p.Window.Grace = 10*time.Second, 3*time.Second })
	counts := map[string]int32{"mount-az": 1}
	begin := checkpoint.Position{Partition: testkit.P0, Stop: stream.None, Checkpoint: checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
	}}
	w := NewWorker(plan, &told{fetches: []Fetch{
		{Now: 100e9, Events: []Event{Synced{Owned: []stream.Partition{testkit.P0}, Counts: counts}, Assigned{Positions: []checkpoint.Position{begin}, Counts: counts}}},
		{Now: 101e9, Batches: []stream.Batch{{Partition: testkit.P0, Next: 2, Offsets: []int64{0, 1}, Times: []int64{55e9, 38e9}, Schemas: []int32{1, 1}}}},
		{Now: 102e9},
	}}, false)
	for i, want := range []int64{stream.None, 43e9, 63e9} {
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
		if got := w.Status().Shards[0].Due; got != want {
			t.Errorf("after step %d a window is due at %d, want %d", i, got, want)
		}
	}
}
