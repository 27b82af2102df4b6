package checkpoint_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The offsets of a shard are split over several commits. The rollup has written the window that ends at 120 s with
// the offset of partition 0, and then a spec without the rollup has committed that partition again. Only partition 1
// still has a checkpoint of the rollup, and that is from before the window.
func TestRollupThatReturnsBetweenSplitCommits(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	metadata := func(size int, closed int64) string {
		k := checkpoint.Checkpoint{Fingerprint: plan.Sizes()[size].Fingerprint, Replay: 1, Largest: 125e9, CommittedThrough: closed, Skipped: stream.None, Forgotten: stream.None}
		return k.Encode(3)
	}
	both := []checkpoint.Nested{{Metadata: metadata(0, 110e9)}, {Label: int64(time.Minute), Metadata: metadata(1, 60e9)}}
	committed := map[stream.Partition]checkpoint.Committed{
		testkit.P0: {Offset: 3, Metadata: metadata(0, 120e9)},
		testkit.P1: {Offset: 3, Metadata: checkpoint.Nest(both, 3)},
	}
	log := FakeLog{Times: map[stream.Partition][]int64{testkit.P0: {5, 65, 125}, testkit.P1: {5, 65, 125}}}
	origin := checkpoint.Origin{Now: 200e9, Written: map[string]int64{"mount-az-1m": 120e9}}
	positions, err := plan.Locate([]stream.Partition{testkit.P0, testkit.P1}, committed, origin, log)
	if err != nil {
		t.Fatal(err)
	}
	if closed := max(positions[0].Rollups[0].Checkpoint.CommittedThrough, positions[1].Rollups[0].Checkpoint.CommittedThrough); closed != 120e9 {
		t.Errorf("the rollup continues after %d s, and its sink has the windows up to 120 s", closed/1e9)
	}
}

// The pipeline began with start: latest at 50 s, and has read nothing yet. Retention has removed a part of the
// rollup's open window, and the rest lies before the start. So the rollup has to begin with its next window.
func TestRollupIsAddedBeforeAnyRecordIsRead(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 5, Largest: stream.None, CommittedThrough: 50e9, Skipped: 50e9, Forgotten: stream.None}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 5, Metadata: k.Encode(5)}}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 3}, Times: map[stream.Partition][]int64{testkit.P0: {35, 45}}}
	positions, err := plan.Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: 52e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	if closed := positions[0].Rollups[0].Checkpoint.CommittedThrough; closed != 60e9 {
		t.Errorf("the rollup begins at %d s, want 60 s", closed/1e9)
	}
}

// The new spec adds a rollup and raises max_future, so the record of 130 s counts now. Retention has removed a part of the
// rollup's open window. The rollup skips that window, and still has to read the record for a later one.
func TestAddedRollupReadsARecordAheadOfTheClock(t *testing.T) {
	old := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.MaxFuture = time.Second
	})
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.MaxFuture = time.Hour
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	k := checkpoint.Checkpoint{Fingerprint: old.Fingerprint, Replay: 6, Largest: 45e9, CommittedThrough: 40e9, Skipped: stream.None, Forgotten: stream.None}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 7, Metadata: k.Encode(7)}}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 3}, Times: map[stream.Partition][]int64{testkit.P0: {15, 25, 130, 45}}}
	positions, err := plan.Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: 46e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	if got := positions[0].Rollups[0].Checkpoint; got.CommittedThrough != 60e9 || got.Replay != 5 {
		t.Errorf("the rollup begins at %d s and offset %d, want 60 s and offset 5", got.CommittedThrough/1e9, got.Replay)
	}
}

// The first size has written its windows up to 50 s, and has read records up to 65 s. Retention has removed a part of
// the first minute, but the second one has all its records, so the rollup must not skip it.
func TestAddedRollupBeginsWithTheFirstCompleteWindow(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 4, Largest: 65e9, CommittedThrough: 50e9, Skipped: stream.None, Forgotten: stream.None}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 6, Metadata: k.Encode(6)}}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 3}, Times: map[stream.Partition][]int64{testkit.P0: {45, 55, 65}}}
	positions, err := plan.Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: 66e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	if got := positions[0].Rollups[0].Checkpoint; got.CommittedThrough != 60e9 || got.Replay != 5 {
		t.Errorf("the rollup begins at %d s and offset %d, want 60 s and offset 5", got.CommittedThrough/1e9, got.Replay)
	}
}
