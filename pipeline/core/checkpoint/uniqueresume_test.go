package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The sink has the sessions up to 300 s, and one partition has lost its records up to 800 s, so the sessions between are
// skipped. The other partition is still read from before 300 s, and unique has to know the 100 s before that.
func TestUniqueCoversSessionsThatAResumeSkips(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: t, format: json, unique: {by: id, within: 100s}},
  window: {session: 5s, max: 20s}, operations: sum, sink: out}}`)
	intact := stream.Partition{Topic: "t"}
	truncated := stream.Partition{Topic: "t", ID: 1}
	var seconds []int64 // The record at each offset is of that second.
	for second := range int64(1000) {
		seconds = append(seconds, second)
	}
	log := FakeLog{
		Start: map[stream.Partition]int64{truncated: 800},
		Times: map[stream.Partition][]int64{intact: seconds, truncated: seconds[800:]},
	}
	origin := checkpoint.Origin{Now: 1000e9, Written: map[string]int64{"out": 300e9}}
	positions, err := plan.Locate([]stream.Partition{intact, truncated}, nil, origin, log)
	if err != nil {
		t.Fatal(err)
	}
	k := positions[0].Checkpoint
	if k.CommittedThrough < 800e9 || k.Replay > 300 {
		t.Fatalf("committed-through is %d, and reading begins at offset %d", k.CommittedThrough, k.Replay)
	}
	if start := k.UniqueStart().Offset; start > k.Replay-100 {
		t.Errorf("unique begins at offset %d, and reading at %d", start, k.Replay)
	}
}
