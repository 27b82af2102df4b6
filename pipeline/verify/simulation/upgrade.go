package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file plays a rolling upgrade from a release that has no warnings, such as 0.5.0. That release skips the section of
// a checkpoint that has the warnings, and leaves it out of its own commits. In all else it behaves like this one, so its
// workers are played by the same code. The judges ignore the warnings of their results, which would have no header.

// upgrade says when the processes change their release. One after the other is killed, and starts again with the other.
type upgrade struct {
	changes []int64 // when the first process changes, in ascending order; it begins with the older release
	gap     int64   // how much later than the process before it each further one changes, in ns

	wasUndone bool // the older release has replaced a commit of this one
}

// isOlder reports whether a process that starts at a time runs the older release.
func (u *upgrade) isOlder(process int, now int64) bool {
	if u == nil {
		return false
	}
	older := true
	for _, at := range u.changes {
		if at+int64(process)*u.gap <= now {
			older = !older
		}
	}
	return older
}

// scheduleUpgrade kills each process when it is to change its release.
func (w *world) scheduleUpgrade() {
	u := w.script.upgrade
	if u == nil {
		return
	}
	for number, p := range w.processes {
		for _, at := range u.changes {
			w.at(max(at+int64(number)*u.gap, w.now), func() {
				if p.s != nil && !w.over {
					p.kill()
				}
			})
		}
	}
}

// withoutWarnings returns the metadata of a commit at an offset as the older release would have written it.
func withoutWarnings(metadata string, offset int64) string {
	k, _ := checkpoint.DecodeCheckpoint(metadata, offset) // A worker has just encoded it.
	rollups := k.Rollups()
	k.Sections[checkpoint.SectionWarnings] = ""
	if len(rollups) == 0 {
		return k.Encode(offset)
	}
	k.Sections[checkpoint.SectionRollups] = ""
	sizes := []checkpoint.Nested{{Metadata: k.Encode(offset)}}
	for _, rollup := range rollups {
		rollup.Metadata = withoutWarnings(rollup.Metadata, offset)
		sizes = append(sizes, rollup)
	}
	return checkpoint.Nest(sizes, offset)
}
