package engine

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The lead-in has the windows from 30 s to 50 s, so the first result is that of the window which ends at 60 s.
func TestNoWindowOfALeadInIsDue(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: mount-az, window: {size: 10s, grace: 30s}, aggregates: {n: increase(x)}}}")
	begins := checkpoint.Position{Partition: testkit.P0, Stop: stream.None, Checkpoint: checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint, Largest: stream.None, CommittedThrough: 30e9, Skipped: 50e9, Forgotten: stream.None,
	}, Carry: checkpoint.CarryAfter(30e9, stream.None)}
	record := func(offset, eventTime int64) Fetch {
		return Fetch{Now: 100e9, Batches: []stream.Batch{{
			Partition: testkit.P0, Next: offset + 1, Offsets: []int64{offset}, Times: []int64{eventTime}, Schemas: []int32{1}, Numbers: [][]float64{{1}},
		}}}
	}
	counts := map[string]int32{"mount-az": 1}
	w := NewWorker(plan, &told{fetches: []Fetch{
		{Now: 100e9, Events: []Event{Synced{Owned: []stream.Partition{testkit.P0}, Counts: counts}, Assigned{Positions: []checkpoint.Position{begins}, Counts: counts}}},
		record(0, 35e9),
		record(1, 52e9),
	}}, false)
	for step, want := range []int64{stream.None, stream.None, 90e9} {
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
		if got := w.Status().Shards[0].Due; got != want {
			t.Errorf("after step %d, a window is due at %d, want %d", step, got, want)
		}
	}
}
