package windows

import (
	"math"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestCensusCountsForgottenGroupsOnce(t *testing.T) {
	const groups = 200_000
	ix := newGroupIndex(true)
	ix.salt = [2]uint64{0x243f6a8885a308d3, 0x13198a2e03707344}
	for round := range 2 {
		for i := range int64(groups) {
			ix.groupOf(stream.AppendKeyInteger(nil, i))
		}
		ix.forgetUnused()
		if math.Abs(ix.census.groups/groups-1) > 0.04 {
			t.Errorf("round %d: counted %.0f groups, want about %d", round, ix.census.groups, groups)
		}
	}
}
