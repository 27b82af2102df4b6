package checkpoint_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Startup and plan load no state, but see from the offsets of the state topic that it was deleted.
func TestLocateMissesCarryWithoutLoading(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Operations = []string{"increase"} })
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11}}}
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 1, Largest: 11e9, CommittedThrough: 10e9, Skipped: stream.None, Forgotten: stream.None}
	k.Sections[checkpoint.SectionCarry] = checkpoint.CarrySection(plan.CarryMark, state.Pointer{First: 5, Base: 1, Head: 1}, stream.None)
	f := func(end int64, accept, refused bool) {
		t.Helper()
		origin := checkpoint.Origin{Now: 100e9, AcceptOffsets: accept, State: &state.Extent{End: end}}
		_, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 2, Metadata: k.Encode(2)}}, origin, log)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "gone from the state topic") {
			t.Errorf("the state topic ends at %d: %v", end, err)
		}
	}
	f(6, false, false)
	f(0, false, true)
	f(0, true, false)
}
