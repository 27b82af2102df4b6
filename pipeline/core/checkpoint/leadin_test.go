package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

const secondsOfDay = 86400

// dailyMeter returns a plan, and a checkpoint that has read a part of day 10. It is in a lead-in if it skips that day.
func dailyMeter(t *testing.T, skipped int64) (*planner.Plan, checkpoint.Checkpoint) {
	t.Helper()
	const day = secondsOfDay * 1e9
	plan := testkit.Parsed(t, "pipelines: {p: {source: a, window: 1d, aggregates: {n: increase(x)}}}")
	return plan, checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint, Topic: 1, Replay: 3, Largest: 10.5 * day, CommittedThrough: 10 * day, Skipped: skipped * day, Forgotten: stream.None,
	}
}

// The mirror begins in the middle of day 10.
func TestFailoverStopsOnlyForAWindowThatWouldBeWritten(t *testing.T) {
	a := stream.Partition{Topic: "a"}
	log := FakeLog{Times: map[stream.Partition][]int64{a: {10.4 * secondsOfDay, 10.5 * secondsOfDay}}}
	for skipped, wantStop := range map[int64]bool{10: true, 11: false} {
		plan, k := dailyMeter(t, skipped)
		committed := map[stream.Partition]checkpoint.Committed{a: {Offset: 4, Metadata: k.Encode(4), Topic: 2}}
		_, err := plan.Locate([]stream.Partition{a}, committed, checkpoint.Origin{Now: 10.6 * secondsOfDay * 1e9}, log)
		if (err != nil) != wantStop {
			t.Errorf("with the days before %d skipped, the error is %v", skipped, err)
		}
	}
}

// The log begins in the middle of day 10, and so did the pipeline.
func TestBackfillDoesNotTakeALeadInForComplete(t *testing.T) {
	a := stream.Partition{Topic: "a"}
	log := FakeLog{Start: map[stream.Partition]int64{a: 3}, Times: map[stream.Partition][]int64{a: {10.4 * secondsOfDay, 10.5 * secondsOfDay}}}
	plan, k := dailyMeter(t, 11)
	bounds := map[stream.Partition]checkpoint.Bounds{a: {Start: 3, End: stream.End{Stable: 5, High: 5, Asked: 11.5 * secondsOfDay * 1e9}}}
	history, err := plan.History([]stream.Partition{a}, k.CommittedThrough, nil, map[stream.Partition]checkpoint.Checkpoint{a: k}, bounds, log)
	if err != nil || history.IncompleteThrough != k.Skipped {
		t.Errorf("the windows up to %d are incomplete, want %d; the error is %v", history.IncompleteThrough, k.Skipped, err)
	}
}
