package detect

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file reports the shards that are paused, or whose sinks refuse results.

// Blocked remembers which shards are reported as paused, or as blocked by their sinks.
type Blocked struct {
	reported []engine.Hold
	// A new membership knows that a shard is blocked only after it has tried to write. Until then, the shards that the
	// previous one left blocked stay reported, so that rejoining the group does not pass for a repair.
	inherited []engine.Hold
}

// Joined notes that a membership begins.
func (b *Blocked) Joined() { b.inherited = slices.Clone(b.reported) }

// Follow takes the status of a membership that has lasted for some time. Once that has had its chance to write, only its
// own shards count.
func (b *Blocked) Follow(s *engine.Status, lasted time.Duration) {
	if isRebuilt(s) && lasted >= provenAfter {
		b.inherited = nil
	}
}

// isRebuilt reports whether a worker has joined its group and has replayed its open windows.
func isRebuilt(s *engine.Status) bool {
	return s.Joined && !slices.ContainsFunc(s.Shards, func(shard engine.ShardStatus) bool { return shard.Replaying })
}

// Check takes the shards that the worker has stopped. If the list has changed, found is the complete new one.
func (b *Blocked) Check(blocked []engine.Hold) (found []finding.Finding, changed bool) {
	if len(b.inherited) > 0 {
		seen := map[string]bool{}
		for _, s := range blocked {
			seen[s.Shard] = true
		}
		b.inherited = slices.DeleteFunc(b.inherited, func(s engine.Hold) bool { return seen[s.Shard] })
		blocked = slices.Concat(blocked, b.inherited)
	}
	if slices.Equal(blocked, b.reported) {
		return nil, false
	}
	b.reported = blocked
	for _, s := range blocked {
		if s.IsPaused() {
			found = append(found, finding.Problem(finding.TopicsUnusable, "Shard %s, which reads %s, is paused: %s", s.Shard, s.Topics, words.Stop(s.Reason)).
				On(s.Topics).With("shard", s.Shard, "reason", s.Reason).
				Do("Other shards continue. Fix this cause, and reload the changed spec or restart the worker before retention removes the unread records."))
			continue
		}
		// The subject is the source topic's sink, so the shards of one sink are a single case.
		found = append(found, finding.Problem(finding.SinkBlocked, "Results are being held back: %s", words.Stop(s.Reason)).
			On(s.Sink).With("shard", s.Shard, "reason", s.Reason).
			Do("Nothing is lost meanwhile, and other sinks continue."))
	}
	return found, true
}
