package member

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/assign"
)

// want has a letter for each version.
func TestNameVersions(t *testing.T) {
	f := func(want string, versions ...version) {
		t.Helper()
		members := make([]assign.Member, len(versions))
		named := nameVersions(members, versions)
		for i, m := range members {
			for j, other := range members {
				if (m.Version == other.Version) != (want[i] == want[j]) {
					t.Errorf("%s: members %d and %d have %q and %q", want, i, j, m.Version, other.Version)
				}
			}
			if got := named[m.Version].Version; got != versions[i].Version {
				t.Errorf("%s: member %d would be told the fingerprint %q, and not its own", want, i, got)
			}
		}
	}
	first, second := version{"f", []uint32{1}}, version{"f", []uint32{2}}
	f("ab", first, second)
	f("aba", first, second, first)
	f("ab", version{"g", []uint32{1}}, first)
}
