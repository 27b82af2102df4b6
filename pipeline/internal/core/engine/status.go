package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file gives the state of a worker as plain data, for metrics and health, which ask for it
// now and then. Nothing here changes the worker.

// Status is the state of a worker. Times are ns, or None.
type Status struct {
	Now     int64 // of the last poll
	Joined  bool  // the leader has assigned partitions, and the worker has taken up all of them
	Cells   int   // group states in open windows, one for each group, pane and partition
	Samples int64 // values that exact quantiles keep in open windows
	Shards  []ShardStatus

	Identities int64 // that source.unique remembers, about
}

// ShardStatus is the state of a shard of which this worker owns a partition.
type ShardStatus struct {
	Shard, Sink string
	Need, Owned int     // partitions of the shard, and how many of them the leader has assigned to this worker
	Torn        int64   // when these began to differ; None
	Closed      int64   // closed-through
	Decided     int64   // committed-through
	Watermark   int64   // the least of the partitions that are not idle; if all are idle, the largest of all
	Due         int64   // the end of the oldest window that is not written, plus grace; None: no window is open
	Replaying   bool    // committed records are being read again
	Panes       int     // open panes of all partitions
	Cells       int     // group states in them
	Results     int     // results that wait for a commit, an estimate
	Letters     int     // dead letters that wait for a commit
	Stopped     Stopped // set while the shard is blocked; otherwise its Reason is empty
	Partitions  []PartitionStatus
	HistoryDue  int64 // when the last open window closes, if all partitions are idle and its records are history; else 0
	Unrevised   int64 // when the first late record was read whose window is still to be revised, in any size; else 0

	// Rollups are the shards of the further window sizes. Their replay, and what they hold, is in the fields above too.
	Rollups []ShardStatus
}

// PartitionStatus is the state of a partition that this worker owns.
type PartitionStatus struct {
	stream.Partition
	Committed                   int64 // the group's committed offset; None before the first commit
	Applied                     int64 // the next offset to apply
	Replay                      int64 // the first offset that open windows need, beside their snapshot
	Largest                     int64 // the largest event time read
	Watermark                   int64
	Delay                       int64      // the usual delay of records, ns
	Active                      int64      // when a record last moved event time on, or the partition became active again
	End                         stream.End // the latest answer about its end
	Stop                        int64      // under --until-end, the offset that counts as the end; else None
	Idle                        bool       // the watermark does not wait for it
	Paused                      bool       // it is too far ahead of the others, or its shard is blocked
	SnapshotTime, SnapshotBytes int64      // when the snapshot of its open windows was saved, and its size; 0 if it has none
	Waits                       bool       // records wait in Kafka until their spans are known
	Asks                        bool       // its end has to be asked for (needsEnd)
}

// Status gives the state of the worker.
func (w *Worker) Status() Status {
	first := w.firstSize()
	s := Status{Now: w.now, Joined: first.joined(), Cells: w.Held(), Identities: w.identityCount(), Shards: make([]ShardStatus, 0, len(first.shards))}
	for _, t := range first.shards {
		s.Joined = s.Joined && len(t.partitions) == t.assignedCount
		s.Shards = append(s.Shards, t.statusOfSizes(w.now))
	}
	for _, size := range w.sizes {
		s.Samples = max(s.Samples, size.store.Samples) // max_samples is for each size
	}
	return s
}

// statusOfSizes is the status of a shard with its rollups. It has come as far as the last of them,
// and its snapshots are as old as the oldest.
func (s *shard) statusOfSizes(now int64) ShardStatus {
	all := s.status(now)
	for _, o := range s.otherSizes {
		r := o.status(now)
		all.Rollups, all.Replaying = append(all.Rollups, r), all.Replaying || r.Replaying
		all.Panes, all.Cells, all.Results, all.Letters = all.Panes+r.Panes, all.Cells+r.Cells, all.Results+r.Results, max(all.Letters, r.Letters)
		all.Unrevised = earliest(all.Unrevised, r.Unrevised)
		for i, p := range r.Partitions {
			q := &all.Partitions[i]
			q.Applied, q.Replay = min(q.Applied, p.Applied), min(q.Replay, p.Replay)
			if p.SnapshotBytes > 0 && (q.SnapshotBytes == 0 || p.SnapshotTime < q.SnapshotTime) {
				q.SnapshotTime = p.SnapshotTime
			}
			q.SnapshotBytes += p.SnapshotBytes
		}
	}
	return all
}

func (s *shard) status(now int64) ShardStatus {
	out := ShardStatus{
		Shard: s.name, Sink: s.sink, Need: s.partitionCount, Owned: s.assignedCount, Torn: s.splitSince,
		Closed: s.closedThrough, Decided: s.committedThrough, Watermark: s.watermark(now), Due: s.nextDueTime(), HistoryDue: s.historyDue(), Unrevised: s.unrevised().since,
		Partitions: make([]PartitionStatus, 0, len(s.partitions)),
	}
	out.Results, _ = s.kind.waiting()
	if s.blocked != nil {
		out.Stopped = s.blocked.stopped()
	}
	for _, p := range s.partitions {
		out.Replaying = out.Replaying || p.replaying()
		out.Panes += p.Count()
		out.Cells += p.Held
		out.Letters += len(p.uncommitted.deadLetters)
		out.Partitions = append(out.Partitions, s.partitionStatus(p, now))
	}
	return out
}

// nextDueTime is when the oldest window that is not written was to close: its end plus grace. None means
// that no window is open.
func (s *shard) nextDueTime() int64 {
	first := int64(math.MaxInt64)
	for _, p := range s.partitions {
		if end := s.kind.nextEnd(p); end != stream.None {
			first = min(first, end+s.plan.Grace)
		}
	}
	if first == math.MaxInt64 {
		return stream.None
	}
	return first
}

func (s *shard) partitionStatus(p *partition, now int64) PartitionStatus {
	saved := p.snapshot
	if !s.hasSnapshot(p) {
		saved = snapshot{}
	}
	return PartitionStatus{
		SnapshotTime: saved.Written, SnapshotBytes: saved.Size,
		Partition: p.ID, Committed: p.lastCommit.offset, Applied: p.offsets.applied, Replay: s.restartOffset(p),
		Largest: p.progress.largestTime, Watermark: p.progress.watermark, Delay: p.progress.usualDelay, Active: p.idle.activeSince, End: p.progress.latestEnd, Stop: p.offsets.bound,
		Idle: s.isIdle(p, now), Paused: p.flow.paused, Waits: p.offsets.lookedAhead > p.offsets.applied, Asks: s.needsEnd(p, now),
	}
}
