package engine

import "slices"

// This file decides when the open windows of a partition are saved in a snapshot.
//
// After a restart, a replay reads the records of the open windows again, except those that a snapshot holds. A snapshot
// is due for one of four reasons:
//
//   - The replay of a shard, the set of partitions whose records are aggregated together, would be long.
//   - Retention may remove the records from the source topic while their windows are still open.
//   - The last snapshot is still of use, but has to be written again.
//   - The shard is being paused (paused.go).
//
// Of a partition's last snapshot, Offset is that of the first record which it does not hold, Size is in bytes, and
// Written is the clock time at which it was saved. All are 0 if there is none. kind.replayFrom returns the offset of
// the first record that the open windows need. Each parameter now is the clock time. Times and durations are in ns.

const (
	// bytesPerRecord is how many bytes of a snapshot cost as much as the replay of one record.
	bytesPerRecord = 10
	// bytesPerSecond is roughly how much a worker writes in snapshots that only retention asks for. That comes to about
	// 600 MB in the 14 days for which the state topic keeps them.
	bytesPerSecond = 500
)

// dueSnapshot returns the partition that should be saved next, with its shard, or nil if no snapshot is due. If several
// are, it chooses the partition whose last snapshot is the oldest, or that has none.
func (size *Size) dueSnapshot() (ofShard *shard, oldest *partition) {
	partitionCount := 0
	for _, s := range size.shards {
		partitionCount += len(s.partitions)
	}
	for _, s := range size.shards {
		if s.blocked != nil || !s.readyToCommit() {
			continue // A snapshot counts only once a commit points to it, and this shard cannot commit now.
		}
		longest := s.longestReplay()
		for _, p := range s.partitions {
			due := p == longest || s.retentionNeedsSnapshot(p, size.now, partitionCount) || size.mustRenewSnapshot(s, p)
			due = due || s.needsLastSnapshot(p)
			// A snapshot includes the state of deduplication, so it has to wait while that is being rebuilt.
			if !due || p.rebuildsDedup() {
				continue
			}
			if oldest == nil || p.snapshot.Written < oldest.snapshot.Written {
				ofShard = s
				oldest = p
			}
		}
	}
	return ofShard, oldest
}

// mustRenewSnapshot reports whether a partition has a useful snapshot that has to be written again: it comes from
// another version of the spec or an older release, or the state topic has lost it or will remove it some day.
func (size *Size) mustRenewSnapshot(s *shard, p *partition) bool {
	return s.hasSnapshot(p) && (p.snapshot.outdated || p.snapshot.Aged(size.stateTopic, size.now))
}

// hasSnapshot reports whether a partition has a snapshot that saves reading, because it holds records that the open
// windows need.
func (s *shard) hasSnapshot(p *partition) bool {
	return p.snapshot.Offset > s.kind.replayFrom(p, s.committedThrough)
}

// restartOffset returns the offset from which the next owner of a partition would read.
func (s *shard) restartOffset(p *partition) int64 {
	return max(s.kind.replayFrom(p, s.committedThrough), p.snapshot.Offset)
}

// recordsToReplay returns how many records the next owner of a partition would read again.
func (s *shard) recordsToReplay(p *partition) int64 { return p.offsets.applied - s.restartOffset(p) }

// nextReplay describes what a restart would read again of one shard.
type nextReplay struct {
	records        int64      // in all partitions
	longest        *partition // the one with the most records, or nil if none has any
	longestRecords int64
	// nearsMaxReplay is set beyond half of what max_replay allows. A snapshot is then made at any cost, right after the
	// next commit at the latest, and is committed without waiting for the interval. Workers that are killed soon after
	// their first commit would otherwise move the offsets further and further from the last snapshot, until the pipeline
	// cannot start. A kill between the two commits can still leave too long a replay.
	nearsMaxReplay bool
}

func (s *shard) nextReplay() (next nextReplay) {
	for _, p := range s.partitions {
		records := s.recordsToReplay(p)
		next.records += records
		if records > next.longestRecords {
			next.longest = p
			next.longestRecords = records
		}
	}
	next.nearsMaxReplay = next.records > s.plan.Spec.MaxReplay/2
	return next
}

// longestReplay returns the partition with the most records to read again after a restart, if the shard as a whole has
// so many that a snapshot is due. Otherwise it returns nil.
func (s *shard) longestReplay() *partition {
	next := s.nextReplay()
	if next.longest == nil {
		return nil
	}
	// First and Next are how many records a shard may have to read again, without and with a snapshot.
	allowedRecords := s.plan.Snapshots.First
	if slices.ContainsFunc(s.partitions, s.hasSnapshot) {
		allowedRecords = s.plan.Snapshots.Next // A shard that has a snapshot already gets the next one sooner.
	}
	cheaperThanReplay := next.longestRecords > next.longest.snapshot.Size/bytesPerRecord
	if next.nearsMaxReplay || (next.records > allowedRecords && cheaperThanReplay) {
		return next.longest
	}
	return nil
}

// retentionNeedsSnapshot reports whether a partition has to be saved now because retention may remove records that its
// open windows need. partitionCount is how many partitions the worker has, which share bytesPerSecond.
func (s *shard) retentionNeedsSnapshot(p *partition, now int64, partitionCount int) bool {
	last := &p.snapshot
	switch {
	case last.shortRetention == 0:
		return false // The topic keeps its records long enough.
	case s.recordsToReplay(p) <= 0:
		return false // A restart would need no record that has been read.
	case last.IsZero():
		return true // The partition has no snapshot yet.
	case last.Offset < p.offsets.endAtAssignment && p.offsets.applied >= p.progress.latestEnd.Stable:
		// The snapshot lacks records that were there when the partition was assigned, and this backlog has now been
		// read to its end. Its records may be old already, so they do not wait.
		return true
	case p.bounded() && p.offsets.applied >= p.offsets.bound:
		return true // A run under --until-end has read all that it will, and the next one may be far off.
	}
	// A snapshot is due four times within the retention, which is shortRetention. Small ones are written sooner, as
	// often as bytesPerSecond allows, because workers may be down for the rest of that time. Gap (10 s) is the least
	// interval.
	affordableSeconds := last.Size * int64(partitionCount) / bytesPerSecond
	requiredSeconds := last.shortRetention / 4e9
	interval := max(min(affordableSeconds, requiredSeconds)*1e9, s.plan.Snapshots.Gap)
	return now-last.Written >= interval
}
