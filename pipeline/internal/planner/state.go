package planner

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
)

// This file says which plans have state, and where it is kept.

// statePrefix begins the name of every state topic. Patterns of sources do not match such topics.
const statePrefix = "aggrun-state."

var notInTopics = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// StateTopic returns the name of a consumer group's state topic. The name of a group can be longer than
// that of a topic, and have other characters.
func StateTopic(group string) string {
	const longest = 200
	name := notInTopics.ReplaceAllString(group, "_")
	if name != group || len(name) > longest {
		name = fmt.Sprintf("%.*s-%08x", longest, name, crc32.ChecksumIEEE([]byte(group)))
	}
	return statePrefix + name
}

// UsesState reports whether the plan may write to its state topic.
func (p *parts) UsesState() bool {
	return p.Carries || p.Snapshots.Enabled || slices.ContainsFunc(p.Rollups, func(r *Plan) bool { return r.parts.UsesState() })
}

// Snapshots says when the open windows of a partition are saved.
type Snapshots struct {
	Enabled bool
}
