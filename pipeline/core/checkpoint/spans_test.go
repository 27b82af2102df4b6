package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// A commit has no largest event time although rows were applied, if they were all refused, or if it was made just after
// a change of the time field. A span that is declared afterwards makes the same version of the spec look back.
func TestLookBackInALongLogWithoutATakeover(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, fields: x, time: at}, operations: sum, max_replay: 3,
  window: {from: exposures, start: began, end: ended}}}`)
	log := FakeLog{Times: map[stream.Partition][]int64{testkit.P0: {1, 2, 3, 4, 5, 2300, 2301, 2302}}}

	committed := checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint, Replay: 7,
		Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
	}
	committed.Sections[checkpoint.SectionSpans] = spans.State{Settled: 2301e9 + 1, CompleteFrom: stream.None}.Encode()
	commits := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 7, Metadata: committed.Encode(7)}}
	origin := checkpoint.Origin{Now: 3000e9}
	positions, err := plan.Locate([]stream.Partition{testkit.P0}, commits, origin, log)
	if err != nil || positions[0].Takeover != nil {
		t.Fatalf("%+v, %v; want a position without a takeover", positions, err)
	}

	ledger := spans.Of(&stream.Span{Start: 2300e9, End: 2310e9})
	err = plan.LookBack(positions, ledger, origin, log)
	if err != nil || positions[0].Checkpoint.Replay != 5 {
		t.Errorf("%+v, %v; want to read from 5", positions, err)
	}
}
