package engine

// This file decides when the open windows of a partition are saved.

const (
	// bytesPerRecord is the size of a snapshot that costs as much as the replay of one record.
	bytesPerRecord = 10
	// bytesPerSecond is about what a worker writes of snapshots that retention alone asks for: some
	// 600 MB in the 14 days that the state topic keeps them.
	bytesPerSecond = 500
)

// dueSnapshot returns the partition whose snapshot is the oldest of those that are due, or nil.
func (z *Size) dueSnapshot() (of *shard, oldest *partition) {
	partitions := 0
	for _, t := range z.shards {
		partitions += len(t.partitions)
	}
	for _, t := range z.shards {
		if t.blocked != nil || !t.readyToCommit() {
			continue
		}
		longest := t.longestReplay()
		for _, p := range t.partitions {
			due := p == longest || t.retentionNeedsSnapshot(p, z.now, partitions) || t.hasSnapshot(p) && (p.snapshot.outdated || p.snapshot.Aged(z.stateTopic, z.now))
			if due && !p.rebuildsDedup() && (oldest == nil || p.snapshot.Written < oldest.snapshot.Written) {
				of, oldest = t, p
			}
		}
	}
	return of, oldest
}

// hasSnapshot reports whether a partition has a snapshot that saves reading.
func (s *shard) hasSnapshot(p *partition) bool {
	return p.snapshot.Offset > s.kind.replayFrom(p, s.committedThrough)
}

// restartOffset is the offset from which the next owner of a partition would read.
func (s *shard) restartOffset(p *partition) int64 {
	return max(s.kind.replayFrom(p, s.committedThrough), p.snapshot.Offset)
}

// longestReplay returns the partition with the most records to read again, if the shard has too many.
func (s *shard) longestReplay() (longest *partition) {
	all, most, enough := int64(0), int64(0), s.plan.Snapshots.First
	for _, p := range s.partitions {
		n := p.offsets.applied - s.restartOffset(p)
		if all += n; n > most {
			longest, most = p, n
		}
		if s.hasSnapshot(p) {
			enough = s.plan.Snapshots.Next
		}
	}
	if most > 0 && (all > s.plan.Spec.MaxReplay/2 || all > enough && most > longest.snapshot.Size/bytesPerRecord) {
		return longest
	}
	return nil
}

// retentionNeedsSnapshot reports whether records that only a snapshot can keep have waited long enough. Small snapshots are
// written sooner than retention demands, since workers may be down for the rest of that time. The records
// of a backlog may be old already, so they do not wait.
func (s *shard) retentionNeedsSnapshot(p *partition, now int64, partitions int) bool {
	last := &p.snapshot
	switch {
	case last.shortRetention == 0 || p.offsets.applied <= s.restartOffset(p):
		return false
	case last.IsZero() || last.Offset < p.offsets.endAtAssignment && p.offsets.applied >= p.progress.latestEnd.Stable:
		return true
	case p.bounded() && p.offsets.applied >= p.offsets.bound:
		return true
	}
	seconds := min(last.Size*int64(partitions)/bytesPerSecond, last.shortRetention/4e9)
	return now-last.Written >= max(seconds*1e9, s.plan.Snapshots.Gap)
}
