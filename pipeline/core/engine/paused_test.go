package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// meddling adds events and batches to the next poll of another client.
type meddling struct {
	*refusing
	events  []Event
	batches []stream.Batch
}

func (c *meddling) Poll(r Request) (Fetch, error) {
	fetch, err := c.refusing.Poll(r)
	fetch.Events = append(fetch.Events, c.events...)
	fetch.Batches = append(c.batches, fetch.Batches...)
	c.events, c.batches = nil, nil
	return fetch, err
}

// The stand-in for a damaged header reaches to the end of the log, which can lie beyond the bound of a run.
func TestBoundKeepsABatchThatBeginsBeforeIt(t *testing.T) {
	b := stream.Batch{Next: 30, Bad: []stream.BadRecord{{Offset: 29, Preceding: 19, Kind: stream.BadBatch, EndUnknown: true}}}
	cutBatch(&b, 20)
	if len(b.Bad) != 1 {
		t.Error("the run would reach its bound without the offsets 10 to 19")
	}
}

// A rebalance that leaves a paused shard with its worker does not revive it, but the shard starts afresh if it has been away.
func TestPausedShardThroughRebalances(t *testing.T) {
	c := &meddling{refusing: newRefusing(testkit.Compiled(t, seconds), stream.None, azimuth, elevation)}
	w := NewWorker(c.plan, c, false)
	w.PauseShards()
	var earlier EarlierState
	run := func(wantPaused int) {
		t.Helper()
		for range 30 {
			c.steps(t, w, 100*time.Millisecond)
			if err := w.CheckInvariants(&earlier); err != nil {
				t.Fatal(err)
			}
		}
		if len(w.Holds()) != wantPaused || !w.Status().Joined {
			t.Fatalf("the stopped shards are %+v, and the worker has joined: %t", w.Holds(), w.Status().Joined)
		}
	}
	run(0)

	at := c.next[azimuth]
	c.batches = []stream.Batch{{Partition: azimuth, Next: at + 1, Bad: []stream.BadRecord{{Offset: at, Kind: stream.BadBatch, Reason: "damaged"}}}}
	c.steps(t, w, 100*time.Millisecond)
	if stopped := w.Holds(); len(stopped) != 1 || !stopped[0].IsPaused() {
		t.Errorf("right after the pause, the stopped shards are %+v", stopped)
	}
	run(1)
	if got := w.Totals()[azimuth].Aggregated; got != at {
		t.Errorf("%d records of the paused shard are committed, want the %d before the batch", got, at)
	}

	rebalance := c.assigned()
	onlyAzimuth := Assigned{Positions: rebalance[1].(Assigned).Positions[:1]}
	healthyResults := len(c.of("mount-el-aggregated"))
	c.events = []Event{rebalance[0], onlyAzimuth}
	run(1)
	if c.reading[azimuth] || len(c.of("mount-el-aggregated")) <= healthyResults {
		t.Errorf("the paused shard is read: %t, or the other one has stopped", c.reading[azimuth])
	}

	withoutAzimuth := Synced{Owned: []stream.Partition{elevation}, Counts: rebalance[0].(Synced).Counts}
	c.events = []Event{withoutAzimuth, rebalance[0], onlyAzimuth}
	c.next[azimuth] = 0
	run(0)
	if !c.reading[azimuth] {
		t.Error("the shard is not read after it has come back")
	}
}
