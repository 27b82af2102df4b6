package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// Looking back could skip open spans whose earlier records are gone, and the new default does not need it.
func TestNewDefaultOfMaxGroupsIsOnlyAnUpgrade(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, fields: x}, operations: sum, group_by: id,
  window: {from: exposures, start: began, end: ended}}}`)
	log := FakeLog{Times: map[stream.Partition][]int64{testkit.P0: {2300, 2301, 2302, 2303}}}
	ledger := spans.Of(&stream.Span{Start: 2300e9, End: 2310e9})
	for limit, isUpgrade := range map[int]bool{specfields.FormerMaxGroups: true, 2_000_000: false} {
		old := plan.Spec
		old.MaxGroups = limit
		committed := checkpoint.Checkpoint{
			Fingerprint: checkpoint.FingerprintOf(old), Replay: 2,
			Largest: 2303e9, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
		}
		state := spans.State{Settled: 2304e9, CompleteFrom: stream.None, Digest: ledger.Digest(stream.None, 2304e9)}
		committed.Sections[checkpoint.SectionSpans] = state.Encode()
		if committed.TakesOtherRecords(plan.Fingerprint, checkpoint.Settings{}) == isUpgrade {
			t.Errorf("from %d: whether it counts as an upgrade is wrong", limit)
		}

		commits := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 4, Metadata: committed.Encode(4)}}
		origin := checkpoint.Origin{Now: 3000e9}
		positions, err := plan.Locate([]stream.Partition{testkit.P0}, commits, origin, log)
		if err != nil {
			t.Fatal(err)
		}
		err = plan.LookBack(positions, ledger, origin, log)
		if replay := positions[0].Checkpoint.Replay; err != nil || (replay == 2) != isUpgrade {
			t.Errorf("from %d: the replay begins at %d, %v", limit, replay, err)
		}
	}
}
