package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// shard is a sink topic with all partitions that feed it, or with one of them under shard:
// partition. One worker owns it.
type shard struct {
	*common
	windowing
	name          string
	sink          string
	partitions    []*partition     // those that are here, in Partition order
	panes         []*windows.Panes // the open panes of these partitions
	fields        [][]stream.Field // by source: the fields that batches have had so far; in results, the encoder fills in the others of the sink's schema
	topicsSection string           // checkpoint.SectionTopics of these partitions

	committedThrough int64 // every window that ends at or before it is decided, and this is committed
	closedThrough    int64 // windows that end at or before it wait to be written
	writtenThrough   int64 // windows that end at or before it were written before others were skipped; None if none were
	hadAllPartitions bool  // all its partitions have been here at once, so closedThrough holds for the whole shard
	allIdle          bool  // every partition was idle, and no record has moved event time on since

	partitionCount int     // partitions of the shard
	assignedCount  int     // how many of them the leader has assigned to this worker
	splitSince     int64   // when these began to differ; None
	allResumed     bool    // the client was told to read every partition
	anyPaused      bool    // a partition may be paused
	changed        bool    // records, an answer about an end, or another assignment came since the last step
	pending        pending // what waits for a commit

	partials partials
	basis    basis

	blocked    *sinkBackoff // set while the sink refuses results, or that of another size does
	otherSizes []*shard     // of the same partitions in the other window sizes
}

func newShard(of *common, name, sink string) *shard {
	s := &shard{
		common: of, name: name, sink: sink, fields: make([][]stream.Field, len(of.plan.Sources)),
		closedThrough: stream.None, committedThrough: stream.None, splitSince: stream.None,
		writtenThrough: stream.None, basis: basis{since: stream.None},
	}
	s.windowing = newWindowing(s)
	return s
}

// noteFields notes the fields that a partition's source has, by a batch or by stored state. They only grow.
func (s *shard) noteFields(p *partition, fields []stream.Field) {
	if len(fields) > len(s.fields[p.Source]) {
		s.fields[p.Source] = fields
	}
}

func (s *shard) partition(id stream.Partition) *partition {
	if i, ok := s.search(id); ok {
		return s.partitions[i]
	}
	return nil
}

func (s *shard) search(id stream.Partition) (int, bool) {
	return slices.BinarySearchFunc(s.partitions, id, func(p *partition, id stream.Partition) int { return p.ID.Compare(id) })
}

// restore sets a partition to the state of its last commit. If the shard has the partition
// already, that state is stale: the partition was lost and assigned again.
func (s *shard) restore(pos checkpoint.Position, now int64) {
	s.drop(pos.Partition)
	source, _ := s.plan.SourceOf(pos.Topic)
	p := &partition{
		Panes: windows.Panes{ID: pos.Partition, Source: source},
		offsets: offsets{
			committed:       pos.Offset,
			applied:         pos.Checkpoint.Replay,
			bound:           pos.Stop,
			endAtAssignment: pos.End.High,
			leaderEpoch:     pos.Epoch,
			topic:           pos.Checkpoint.Topic,
		},
		progress: progress{
			largestTime:   pos.Checkpoint.Largest,
			raisedAt:      stream.None,
			watermark:     stream.None,
			caughtUpAt:    stream.None,
			targetEnd:     pos.End,
			usualDelay:    pos.Checkpoint.Delay,
			restoredDelay: pos.Checkpoint.Delay,
			historyAge:    pos.Checkpoint.HistoryAge,
		},
		idle: idleness{
			activeSince: now,
			silence:     silence{from: max(s.committedThrough, pos.Checkpoint.Closed)},
		},
		skipped: skippedWindows{through: pos.Checkpoint.Skipped},
		replay: replayState{
			fromOffset:       pos.Checkpoint.Replay,
			ticks:            pos.Checkpoint.Ticks,
			leastRefusedTime: math.MaxInt64,
			unknownSchemas:   checkpoint.Recall(pos.Checkpoint.Unknown, pos.Checkpoint.Forgotten),
			leads:            pos.Checkpoint.Leads,
		},
	}
	p.progress.noteEnd(pos.End, p.offsets.applied)
	written := pos.Checkpoint.Written()
	p.skipped.lateFromOffset = written.From
	s.writtenThrough = max(s.writtenThrough, written.Through)
	s.basis.restore(pos.Checkpoint.Basis())
	p.unrevised = s.restoreUnrevised(&pos.Checkpoint, now)
	if pos.Committed {
		p.lastCommit = knownCommit{offset: pos.Offset, metadata: pos.Metadata}
	} else {
		p.lastCommit.offset = stream.None
	}
	s.committedThrough = max(s.committedThrough, pos.Checkpoint.Closed)
	s.resetClosedThrough()
	i, _ := s.search(p.ID)
	s.partitions, s.panes = slices.Insert(s.partitions, i, p), slices.Insert(s.panes, i, &p.Panes)
	s.updateTopicsSection()
	s.kind.restore(p, pos)
	s.allResumed = false
	s.partials = partials{stale: true, nextAt: s.partials.nextAt} // another owner may have written some, or left some unwritten
	s.unblock()
	s.restartIdleTimeouts(now)
}

// drop forgets a partition.
func (s *shard) drop(id stream.Partition) {
	i, ok := s.search(id)
	if !ok {
		return
	}
	s.kind.drop(s.partitions[i])
	s.partitions, s.panes = slices.Delete(s.partitions, i, i+1), slices.Delete(s.panes, i, i+1)
	s.updateTopicsSection()
	s.basis.counted = false
	s.unblock()
	s.resetClosedThrough()
}

// updateTopicsSection follows a change of the partitions.
func (s *shard) updateTopicsSection() {
	if !s.plan.Snapshots.Enabled {
		return
	}
	n := 0
	for i, p := range s.partitions {
		if i == 0 || p.ID.Topic != s.partitions[i-1].ID.Topic {
			n++
		}
	}
	s.topicsSection = checkpoint.TopicsSection(s.sink, n)
}

// resetClosedThrough takes back closed-through. It was computed with a partition that
// has left, or without one that has joined.
func (s *shard) resetClosedThrough() { s.closedThrough = s.committedThrough }

// raiseCommittedThrough raises committed-through after a commit, and drops the panes that it decides. If no
// closed window waits for a commit, there is nothing that a partition which was idle would have to take back.
func (s *shard) raiseCommittedThrough(through int64) {
	s.committedThrough = through
	s.kind.dropCommitted()
	if s.committedThrough == s.committableThrough() {
		for _, p := range s.partitions {
			p.idle.notWaitedFor = false
		}
	}
}

// restartIdleTimeouts restarts the idle timeout of every partition. So the first record after a silence does
// not make the records of other partitions late.
func (s *shard) restartIdleTimeouts(now int64) {
	s.allIdle = false
	for _, p := range s.partitions {
		p.idle.activeSince = now
	}
}

// noteActivity notes that event time has moved on in a partition. Records that do not move it on leave
// the partition silent: they are bad, or their producer's clock is wrong.
func (s *shard) noteActivity(p *partition, now int64) {
	if s.allIdle {
		s.restartIdleTimeouts(now)
	}
	p.idle.activeSince = now
}

func (s *shard) skippedThrough() int64 {
	last := int64(stream.None)
	for _, p := range s.partitions {
		last = max(last, p.skipped.through)
	}
	return last
}

// writtenWindows says which of the windows that a partition skips are in the sink all the same.
func (s *shard) writtenWindows(p *partition) checkpoint.Written {
	return checkpoint.Written{Through: s.writtenThrough, From: p.skipped.lateFromOffset}
}

// isSkipped reports whether a record is of no use for one of its decided windows, because that window is skipped.
// Otherwise the window was written, and the record is late.
func (s *shard) isSkipped(p *partition, offset, windowEnd int64) bool {
	return windowEnd <= s.skippedThrough() && !s.writtenWindows(p).IsLate(offset, windowEnd)
}

// isLateForAny reports whether a record is late for one of the decided windows that end in [first, last].
func (s *shard) isLateForAny(p *partition, offset, first, last int64) bool {
	return first <= last && (!s.isSkipped(p, offset, first) || !s.isSkipped(p, offset, last))
}
