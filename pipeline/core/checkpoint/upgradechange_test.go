package checkpoint

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A topic that moves to a source with other settings changes no hash of the fingerprint, and an upgrade in the same
// deploy must not hide that.
func TestUpgradeDoesNotHideAnotherIdentity(t *testing.T) {
	old := Identity{Frame: 1, Rows: 1}
	var stored Checkpoint
	stored.Sections[SectionIdentity] = old.Section()
	for own, want := range map[Identity]Difference{old: OtherLimits, {Frame: 1, Rows: 2}: OtherRows, {Frame: 2, Rows: 1}: OtherFrame} {
		r := Rules{Identity: func(string) Identity { return own }}
		r.Fingerprint[correctedAspect] = recountedMask
		if got := r.changeFrom(stream.Partition{Topic: "a"}, &stored); got != want {
			t.Errorf("%+v: got the difference %d, want %d", own, got, want)
		}
	}
}
