package engine

import (
	"cmp"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file returns the state of a worker as plain data, for the metrics and health checks that ask for it now and then.
// Nothing here changes the worker.
//
// A shard is the set of partitions whose records are aggregated together. A worker has one copy of it for each window
// size: first that of window, and then those of the rollups. A pane is a stretch of event time that no window boundary
// divides. A replay reads committed records again to rebuild the open windows, and a snapshot is a saved copy of these
// windows that shortens it.

// Status is the state of a worker. In it and its parts, times and durations are in ns. An event time comes from a
// record, and a clock time from the client. Unless a field says otherwise, a time that is not known is stream.None.
type Status struct {
	// Now is the clock time of the last poll.
	Now int64
	// Joined is set if the group's leader has assigned partitions, and the worker has taken up all of them.
	Joined bool
	// Cells counts the group states in the open windows of all sizes. There is one for each group, pane and partition.
	Cells int
	// Samples counts the values that max_samples limits in open windows, in the size that has the most. These are the
	// values of exact quantiles, and the samples that the functions of counters and gauges keep, without those that only
	// wait for the default grace.
	Samples int64
	// Shards has the shards of which the worker owns a partition.
	Shards []ShardStatus
	// Identities is roughly how many rows source.unique remembers.
	Identities int64
}

// ShardStatus is the state of a shard of which this worker owns a partition.
type ShardStatus struct {
	// Shard is the name of the shard, and Sink is the topic that gets its results.
	Shard, Sink string
	// Need is how many partitions the shard has, and Owned is how many of them the leader has assigned to this worker.
	Need, Owned int
	// SplitSince is the clock time at which Need and Owned began to differ, or None if they are equal.
	SplitSince int64

	// ClosedThrough is the watermark minus grace: the windows that end by this event time are closed.
	ClosedThrough int64
	// CommittedThrough says that the windows that end by this event time are final.
	CommittedThrough int64
	// Watermark is the lowest watermark of the partitions that are not idle. If all are idle, it is the highest of all.
	Watermark int64
	// Due is the end of the oldest window that has records and is not written, plus grace. That window may be closed
	// already. Due is None if there is no such window.
	Due int64
	// ByClock is the watermark that closes the open windows while all partitions are idle. It keeps pace with the clock,
	// which it follows by BehindClock plus the usual delay of the records. It is None if the windows do not close that way.
	ByClock int64

	// Grace and Idle are how long the shard waits at present. They are less than the spec's defaults in a second stage,
	// and if a limit has shortened them. Idle is 0 if it is off.
	Grace, Idle int64
	// BehindClock is how far ByClock is behind the clock, apart from the usual delay of the records.
	BehindClock int64

	// Replaying is set while committed records are being read again.
	Replaying bool
	// Panes counts the open panes of all partitions, and Cells counts the group states in them.
	Panes int
	Cells int
	// Results estimates how many results wait for a commit.
	Results int
	// Letters counts the dead letters that wait for a commit.
	Letters int
	// Hold is set while the shard is paused, or blocked because a sink refuses its results. Otherwise its Reason is empty.
	Hold Hold
	// Partitions has the partitions that the worker has taken up, sorted by topic and number.
	Partitions []PartitionStatus
	// HistoryDue is the clock time at which the last open window closes, if all partitions are idle and its records are
	// old data that is being imported. Otherwise it is 0.
	HistoryDue int64
	// Unrevised is the clock time at which the first late record was read whose window is still to be revised. It is 0
	// if there is none.
	Unrevised int64
	// Warned has the windows of this size that are not final, and will carry a warning. It is nil if there are none.
	Warned []warned.Affected

	// Rollups has the shard's copies in the further window sizes. They are also included in the fields Replaying, Panes,
	// Cells, Results, Letters and Unrevised above, and in the Applied, Replay and snapshot fields of Partitions.
	Rollups []ShardStatus
}

// PartitionStatus is the state of a partition that this worker owns.
type PartitionStatus struct {
	stream.Partition
	// Committed is the group's committed offset, or None before the first commit.
	Committed int64
	// Applied is the offset of the next record to apply.
	Applied int64
	// Replay is the first offset that the open windows need in addition to their snapshot.
	Replay int64

	// Largest is the largest event time that was read.
	Largest int64
	// Watermark is the event time up to which the partition's records are assumed to have come.
	Watermark int64
	// Delay is how long after their event time records usually arrive.
	Delay int64
	// Active is the clock time at which a record last moved event time on, or the partition became active again.
	Active int64

	// End is the broker's latest answer to where the partition ends.
	End stream.End
	// Stop is the offset that counts as the end under --until-end. It is None in a run without an end.
	Stop int64
	// Idle is set if the shard's watermark does not wait for the partition.
	Idle bool
	// Paused is set if the partition is not fetched, because it is too far ahead of the others or its shard is blocked.
	Paused bool
	// SnapshotTime is the clock time at which the snapshot of its open windows was saved, and SnapshotBytes is the size
	// of that snapshot. Both are 0 if it has none that shortens a replay.
	SnapshotTime, SnapshotBytes int64
	// Waits is set if records wait in Kafka until the spans that another topic declares for them are known.
	Waits bool
	// Follows is set if the partition has the results of a first stage, whose commits say how far they are complete.
	Follows bool
	// Asks is set if the broker has to be asked where the partition ends, because no records bring that answer.
	Asks bool
}

// Status returns the state of the worker.
func (w *Worker) Status() Status {
	first := w.firstSize()
	held, overdue := w.identityCount()
	status := Status{
		Now:        w.now,
		Joined:     first.joined(),
		Cells:      w.Held(),
		Identities: held + overdue,
		Shards:     make([]ShardStatus, 0, len(first.shards)),
	}
	for _, s := range first.shards {
		// A partition is taken up, and is in s.partitions, only once the client has read its last commit.
		allTakenUp := len(s.partitions) == s.assignedCount
		status.Joined = status.Joined && allTakenUp
		status.Shards = append(status.Shards, s.statusOfSizes(w.now))
	}
	for _, paused := range w.releasedShards() {
		status.Shards = append(status.Shards, paused.status)
	}
	slices.SortFunc(status.Shards, func(a, b ShardStatus) int { return cmp.Compare(a.Shard, b.Shard) })
	for _, size := range w.sizes {
		status.Samples = max(status.Samples, size.store.Samples-size.store.Waiting) // max_samples limits each size by itself.
	}
	return status
}

// statusOfSizes returns the status of a shard of the first size together with its rollups, at the clock time now.
func (s *shard) statusOfSizes(now int64) ShardStatus {
	all := s.status(now)
	for _, other := range s.otherSizes {
		rollup := other.status(now)
		all.Rollups = append(all.Rollups, rollup)
		all.Replaying = all.Replaying || rollup.Replaying
		all.Panes += rollup.Panes
		all.Cells += rollup.Cells
		all.Results += rollup.Results
		all.Letters = max(all.Letters, rollup.Letters) // A record gets one dead letter, however many sizes refuse it.
		// Unrevised is 0 if there is nothing to revise, and earliest ignores a 0.
		all.Unrevised = earliest(all.Unrevised, rollup.Unrevised)
		for i := range rollup.Partitions { // All sizes have the same partitions in the same order.
			all.Partitions[i].addRollup(&rollup.Partitions[i])
		}
	}
	return all
}

// addRollup includes the status of the same partition in a rollup. The partition has come as far as the size that is
// furthest behind, and its snapshots are as old as the oldest one.
func (p *PartitionStatus) addRollup(rollup *PartitionStatus) {
	p.Applied = min(p.Applied, rollup.Applied)
	p.Replay = min(p.Replay, rollup.Replay)
	rollupHasOldest := rollup.SnapshotBytes > 0 && (p.SnapshotBytes == 0 || rollup.SnapshotTime < p.SnapshotTime)
	if rollupHasOldest {
		p.SnapshotTime = rollup.SnapshotTime
	}
	p.SnapshotBytes += rollup.SnapshotBytes
}

// status returns the status of a shard in its own size alone, at the clock time now.
func (s *shard) status(now int64) ShardStatus {
	status := ShardStatus{
		Shard:            s.name,
		Sink:             s.sink,
		Need:             s.partitionCount,
		Owned:            s.assignedCount,
		SplitSince:       s.splitSince,
		ClosedThrough:    max(s.closedThrough, s.leadInThrough),
		CommittedThrough: s.committedThrough,
		Watermark:        s.watermark(now),
		Due:              s.nextDueTime(),
		ByClock:          s.watermarkByClock(),
		Grace:            s.wait.grace,
		Idle:             s.wait.idle,
		BehindClock:      s.wait.behindClock,
		HistoryDue:       s.historyDue(),
		Unrevised:        s.unrevised().since,
		Warned:           s.warnedWindows(now),
		Partitions:       make([]PartitionStatus, 0, len(s.partitions)),
	}
	status.Results, _ = s.kind.waiting()
	if s.blocked != nil {
		status.Hold = s.blocked.stopped()
	}
	if s.paused != nil {
		status.Hold = s.paused.stopped
	}
	for _, p := range s.partitions {
		status.Replaying = status.Replaying || p.replaying()
		status.Panes += p.Count()
		status.Cells += p.Held
		status.Letters += len(p.uncommitted.deadLetters)
		status.Partitions = append(status.Partitions, s.partitionStatus(p, now))
	}
	return status
}

// warnedWindows returns the windows that will carry a warning, at the clock time now.
func (s *shard) warnedWindows(now int64) []warned.Affected {
	ranges := s.warnedRanges()
	if len(ranges) == 0 {
		return nil
	}
	outlook := warned.Outlook{
		Windows:      s.plan.Windows,
		Gap:          int64(s.plan.Spec.Window.Session),
		FinalThrough: max(s.committedThrough, s.skippedThrough()),
		Present:      max(now, s.largestTime()),
	}
	return outlook.Affected(ranges)
}

// nextDueTime returns the event time that the watermark has to reach for the oldest unwritten window with records to
// close, which is the end of that window plus grace. A closed window counts until it is committed, so the metrics can
// show how long it is overdue. The result is None if there is no such window.
func (s *shard) nextDueTime() int64 {
	end := s.oldestOpenEnd()
	if end == stream.None {
		return stream.None
	}
	if end <= s.leadInThrough { // These windows get no result.
		firstStart := s.firstWrittenStart()
		if s.largestTime() < firstStart {
			return stream.None
		}
		end = s.plan.LastEnd(firstStart)
	}
	return stream.Plus(end, s.wait.grace)
}

// oldestOpenEnd returns the end of the oldest window that has records and is not final, or None.
func (s *shard) oldestOpenEnd() int64 {
	first := int64(math.MaxInt64)
	for _, p := range s.partitions {
		if end := s.kind.nextEnd(p); end != stream.None {
			first = min(first, end)
		}
	}
	if first == math.MaxInt64 {
		return stream.None
	}
	return first
}

// partitionStatus returns the status of a partition in the shard's own size, at the clock time now.
func (s *shard) partitionStatus(p *partition, now int64) PartitionStatus {
	saved := p.snapshot
	if !s.hasSnapshot(p) { // A snapshot from before the first record of the open windows is of no use any more.
		saved = snapshot{}
	}
	return PartitionStatus{
		Partition:     p.ID,
		Committed:     p.lastCommit.offset,
		Applied:       p.offsets.applied,
		Replay:        s.restartOffset(p),
		Largest:       p.progress.largestTime,
		Watermark:     p.watermark(),
		Delay:         p.progress.usualDelay,
		Active:        p.idle.activeSince,
		End:           p.progress.latestEnd,
		Stop:          p.offsets.bound,
		Idle:          s.isIdle(p, now),
		Paused:        p.flow.paused,
		SnapshotTime:  saved.Written,
		SnapshotBytes: saved.Size,
		Waits:         p.offsets.lookedAhead > p.offsets.applied,
		Follows:       p.marks.Follows(),
		Asks:          s.needsEnd(p, now),
	}
}
