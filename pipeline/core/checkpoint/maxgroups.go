package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// This file recognizes the upgrade in which the default of max_groups rose from 10,000 to 1,000,000.
//
// The fingerprint has the limit that is in force, so it changes although the spec does not. That is intended. With equal
// fingerprints, old and new workers would pass shards back and forth, and an old one would silently drop the further
// groups whenever it rebuilt a window. But the change has to be as harmless as any other upgrade. A spec that raises the
// limit between the same two numbers cannot be told from it, and is treated alike.

// maxGroupsAspect is the index of the hash of max_groups.
const maxGroupsAspect = 12

func hashOfMaxGroups(limit int) uint32 {
	return hashOfAspect(maxGroupsAspect, spec.Pipeline{GroupBy: []string{"any"}, MaxGroups: limit})
}

// RaisesDefaultGroups reports whether max_groups has its former default in f, and its present one in next.
func (f Fingerprint) RaisesDefaultGroups(next Fingerprint) bool {
	return f[maxGroupsAspect] == hashOfMaxGroups(specfields.FormerMaxGroups) &&
		next[maxGroupsAspect] == hashOfMaxGroups(specfields.DefaultMaxGroups)
}

// AdmitsMoreGroups reports whether a position takes over from a version with the former default.
func (pos *Position) AdmitsMoreGroups() bool {
	return pos.Takeover != nil && pos.StoredFingerprint().RaisesDefaultGroups(pos.Checkpoint.Fingerprint)
}

// onlyUpgraded reports whether two fingerprints differ, but only as those of one spec do under two releases.
func onlyUpgraded(old, next Fingerprint) bool {
	changed := next.Changed(old)
	if old.RaisesDefaultGroups(next) {
		return len(changed) == 1
	}
	return slices.Contains(changed, OtherRelease)
}

// onlyAdmitsMore reports whether the new default is all that a position's takeover changes. The replay of the old commit
// then still has every record that the open windows have counted.
func (r Rules) onlyAdmitsMore(pos *Position) bool {
	old := pos.StoredFingerprint()
	sameRules := old[correctedAspect] == r.Fingerprint[correctedAspect]
	return pos.AdmitsMoreGroups() && len(pos.Takeover.Changed) == 1 && sameRules
}
