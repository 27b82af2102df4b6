package member

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/core/assign"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// version is how members tell each other which spec they have.
type version struct {
	Version  string   `json:"version,omitempty"`  // the fingerprint; leaders of the first releases compare only this
	Settings []uint32 `json:"settings,omitempty"` // the first releases send none
}

func (p *Pipeline) version() version {
	return version{planner.Open(p.Plan).Version().String(), planner.Open(p.Plan).Settings[:]}
}

// settings leaves out those that only a later release knows.
func (v version) settings() (s checkpoint.Settings) {
	copy(s[:], v.Settings)
	return s
}

// nameVersions sets the Version of each member to a name for its version, and returns the versions by
// name. A member that sends no settings is assumed to have the newest ones of its fingerprint, so that
// workers of two releases share the work during an upgrade.
func nameVersions(members []assign.Member, versions []version) map[string]version {
	newest := map[string]int{} // member, by fingerprint
	for i, v := range versions {
		if j, ok := newest[v.Version]; v.Settings != nil && (!ok || members[i].Loaded > members[j].Loaded) {
			newest[v.Version] = i
		}
	}
	named := map[string]version{}
	for i, v := range versions {
		if j, ok := newest[v.Version]; ok && v.Settings == nil {
			v = versions[j]
		}
		members[i].Version = fmt.Sprint(v.Version, v.settings())
		named[members[i].Version] = v
	}
	return named
}
