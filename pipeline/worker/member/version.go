package member

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/assign"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file compares the versions of a pipeline that the members of its group run. During a deploy, the group has
// members with different specs. The leader gives all partitions to the version that was loaded last, the active one,
// and the other members stand by.
//
// A version has two parts. The fingerprint is a hash of everything in the spec that changes results. The settings are
// hashes of what is read, and of where and how results are written.

// version is how members tell each other which spec they have.
type version struct {
	Version  string   `json:"version,omitempty"` // the fingerprint
	Settings []uint32 `json:"settings,omitempty"`
}

// version returns the version that this process runs.
func (p *Pipeline) version() version {
	plan := p.Plan
	return version{Version: plan.Version().String(), Settings: plan.Settings[:]}
}

// settings returns the hashes that this release knows, and leaves out any that a later release has added. Hashes that
// were not sent are zero, which Settings.Changed does not count as a difference.
func (v version) settings() checkpoint.Settings {
	var known checkpoint.Settings
	copy(known[:], v.Settings)
	return known
}

// nameVersions sets the Version of each member to a name that is the same for members with the same version, and
// returns the versions by name. versions[i] is what members[i] has sent. The leader calls it before assign.Balance,
// which compares versions only by these names.
func nameVersions(members []assign.Member, versions []version) map[string]version {
	byName := map[string]version{}
	for i, v := range versions {
		name := fmt.Sprint(v.Version, v.settings())
		members[i].Version = name
		byName[name] = v
	}
	return byName
}

// onActiveVersion learns after each rebalance which version has the partitions. It logs once when this process begins
// to stand by, and once when it no longer does. kgo's goroutine calls it.
func (p *Pipeline) onActiveVersion(active version) {
	own := p.version()
	// Changed returns the names of the parts of the spec that differ, for settings as for fingerprints.
	changedSettings := own.settings().Changed(active.settings())
	standsBy := active.Version != own.Version || len(changedSettings) > 0

	stoodBy := p.standsBy.Swap(standsBy)
	if stoodBy == standsBy {
		return
	}
	p.Watch.Supersedes(standsBy)
	if !standsBy {
		p.Problems.Info("The newer version of the pipeline has left the group, so this worker accepts partitions again.")
		return
	}

	const message = "This worker is standing by, because a newer version of this pipeline runs in the group."
	fingerprint, err := checkpoint.ParseFingerprint(active.Version)
	if err != nil { // We cannot tell in what the versions differ.
		p.Problems.Info(message, "version", active.Version)
		return
	}
	changedResults := p.Plan.Version().Changed(fingerprint)
	changed := checkpoint.NameChanges(&p.Plan.Spec, fingerprint, append(changedResults, changedSettings...))
	// Between workers, one hash covers both the rollups and the rows of lookup tables.
	if i := slices.Index(changedResults, specfields.HashRollups); i >= 0 {
		changed[i] = "rollups or the rows of a lookup table"
	}
	p.Problems.Info(message, "differs_in", changed)
}

// onActiveTopics learns which topics the active version reads. kgo's goroutine calls it after onActiveVersion.
func (p *Pipeline) onActiveTopics(counts map[string]int32) {
	own := p.Topics.Names()
	isRead := func(topic string) bool { return counts[topic] > 0 }
	if !p.standsBy.Load() || slices.ContainsFunc(own, isRead) {
		p.Watch.Displaces(nil)
		return
	}
	p.Watch.Displaces(own)
}
