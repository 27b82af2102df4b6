package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file has the state of a shard, and adds and removes its partitions.
//
// A pane is a stretch of event time that no window boundary divides. A checkpoint is the metadata of a partition's
// committed offset. A window is skipped, and gets no result, if it began before reading did, because it may lack
// records. A partition is idle if it has been silent for so long that windows close without waiting for it.
//
// All times are in nanoseconds since the epoch. An event time comes from a record, and a clock time from the client.
// stream.None is less than any other time. CheckInvariants checks the relations that the comments on the fields state.

// shard is a set of partitions whose records are aggregated together: all that feed one sink topic, or a single one
// under shard: partition. One worker owns it, and has one copy of it for each window size.
type shard struct {
	*common   // the plan, and the memory that the shards of one size share
	windowing // the kind of windows: on the clock, sessions or declared spans
	name      string
	sink      string // the topic that gets the results

	// partitions are the shard's partitions whose state the worker has. There is at least one, and they are sorted
	// by ID, which is the order in which their accumulators are merged.
	partitions []*partition
	// panes[i] points to the open panes of partitions[i].
	panes []*windows.Panes
	// fields has, for each source of the plan, the fields that its batches have had so far. If the sink's schema has
	// more, the encoder fills them in.
	fields [][]stream.Field
	// quoted has, for each source, the fields that have had numeric strings.
	quoted [][]stream.Field
	// topicsSection is the checkpoint.SectionTopics of these partitions.
	topicsSection string

	// The next three fields are event times, or None if there is no such window. They are in this order:
	//
	//	writtenThrough <= committedThrough <= closedThrough
	//
	// The first relation holds only while all partitions are here. A position can know of written windows whose
	// committed-through time is stored only in the checkpoint of another partition.

	// committedThrough says that all windows which end at or before it are final: each has been written, was empty,
	// or was skipped. A record is late if all its windows are final. It is stored in the checkpoints, and never goes
	// back.
	committedThrough int64
	// closedThrough is the watermark minus grace. The results of the windows that end after committedThrough and at
	// or before closedThrough wait for a commit. It is set back to committedThrough when it may have been computed
	// without one of the partitions, and it stays there until hadAllPartitions is set.
	closedThrough int64
	// shortenedThrough is the last closedThrough at which a limit shortened the wait, or None. It only serves advice.
	shortenedThrough int64
	// writtenThrough says that the windows which end at or before it were written before later ones were skipped,
	// for example because the group had lost its offsets. A new record of these windows is late, not skipped.
	writtenThrough int64
	// leadInThrough is the end of the last window that is computed only for the series state, and gets no result
	// (checkpoint/leadin.go). It is None if the shard was not in a lead-in when its partitions were assigned.
	leadInThrough int64

	// partitionCount is how many partitions the shard has in Kafka, and assignedCount is how many of them the group's
	// leader has assigned to this worker. The shard is split while the two differ.
	partitionCount int
	assignedCount  int
	// splitSince is the clock time at which the shard became split. After a step, it is None exactly if the shard is
	// not split.
	splitSince int64
	// hadAllPartitions is set once all partitions have been here at the same time, so that committedThrough and
	// closedThrough hold for the whole shard. It then stays set.
	hadAllPartitions bool
	// allIdle is set if every partition was idle, and no record has moved event time on since.
	allIdle bool
	// awaitsFirstStage is set while a second stage holds its first commit back (stagegaps.go).
	awaitsFirstStage bool

	// The next three flags only save work, so that a step costs almost nothing for a shard in which nothing happens.
	allResumed bool // the client has been told to read every partition; if it is not set, that may be so all the same
	anyPaused  bool // align may have to resume a partition; rollups and blocked shards do not keep this up to date
	changed    bool // records, an end offset or a new assignment have come since windows were last closed

	wait      wait        // how long windows wait for delayed records at present
	pending   pending     // what waited for a commit when the shard last changed
	partials  partials    // the partial results of open windows, under updates.every
	basis     basis       // since when windows have been written with the present spec and topics
	unchanged unchanged   // since when nothing at all has changed that decides their values
	history   sinkHistory // what second stages have to know about the sink

	// otherSizes are the copies of this shard in the other window sizes. They have the same partitions, with the same
	// committed offsets.
	otherSizes []*shard
	// blocked is set while the sink refuses the results of this shard or of one in otherSizes, and is nil otherwise.
	// All of them point to the same value.
	blocked *sinkBackoff
	// paused is set once the shard cannot go on (paused.go). All its copies point to the same value.
	paused *pausedShard
}

// newShard returns a shard without partitions. The caller has to add the first one with restore.
func newShard(shared *common, name, sink string) *shard {
	s := &shard{
		common:           shared,
		name:             name,
		sink:             sink,
		fields:           make([][]stream.Field, len(shared.plan.Sources)),
		quoted:           make([][]stream.Field, len(shared.plan.Sources)),
		committedThrough: stream.None,
		closedThrough:    stream.None,
		shortenedThrough: stream.None,
		writtenThrough:   stream.None,
		leadInThrough:    stream.None,
		splitSince:       stream.None,
		basis:            basis{since: stream.None, editedThrough: stream.None},
		unchanged:        unchanged{Unchanged: checkpoint.NeverChanged()},
		history:          sinkHistory{SinkHistory: checkpoint.NoHistory()},
	}
	s.wait = s.waitWithin(noLimit)
	s.windowing = newWindowing(s)
	return s
}

// noteFields notes the fields that the source of a partition has, according to a batch or to stored state. The list of
// a source only grows, so the longer one is the newer one.
func (s *shard) noteFields(p *partition, fields, quoted []stream.Field) {
	if len(fields) > len(s.fields[p.Source]) {
		s.fields[p.Source] = fields
	}
	if len(quoted) > len(s.quoted[p.Source]) {
		s.quoted[p.Source] = quoted
	}
}

// partition returns the state of a partition, or nil if the shard does not have it.
func (s *shard) partition(id stream.Partition) *partition {
	if i, found := s.search(id); found {
		return s.partitions[i]
	}
	return nil
}

// search returns the index in s.partitions at which a partition is, or at which it would have to be inserted.
func (s *shard) search(id stream.Partition) (index int, found bool) {
	return slices.BinarySearchFunc(s.partitions, id, func(p *partition, id stream.Partition) int {
		return p.ID.Compare(id)
	})
}

// restore adds a partition that has just been assigned, with the state of its last commit. now is the clock time.
func (s *shard) restore(pos checkpoint.Position, now int64) {
	// If the shard has the partition already, that state is stale: the partition was lost and assigned again.
	s.drop(pos.Partition)
	p := s.newPartition(&pos, now)

	// Each checkpoint has a copy of the shard's state. The copies can differ, because the offsets of a large shard are
	// split over several commits, and a new partition has no commit at all. The latest copy counts.
	s.writtenThrough = max(s.writtenThrough, pos.Checkpoint.Written().Through)
	s.basis.restore(&pos.Checkpoint)
	s.unchanged.restore(&pos.Checkpoint)
	s.history.restore(&pos.Checkpoint)
	s.committedThrough = max(s.committedThrough, pos.Checkpoint.CommittedThrough)
	if pos.Checkpoint.IsInLeadIn() {
		s.leadInThrough = max(s.leadInThrough, pos.Checkpoint.Skipped)
	}
	s.resetClosedThrough()

	i, _ := s.search(p.ID)
	s.partitions = slices.Insert(s.partitions, i, p)
	s.panes = slices.Insert(s.panes, i, &p.Panes)
	s.updateTopicsSection()
	s.kind.restore(p, pos)
	s.allResumed = false
	// Another owner may have written partial results in the meantime, or left some unwritten.
	s.partials = partials{stale: true, nextAt: s.partials.nextAt}
	s.unblock() // Closed windows have opened again, so the results that a sink may have refused are no longer waiting.
	s.restartIdleTimeouts(now)
	s.keepPartitionsIdle(now)
}

// keepPartitionsIdle shortens the idle timeouts of the partitions that the shard had stopped waiting for before this
// assignment, at the clock time now. Otherwise, a partition that is rarely used would hold up the results for the whole
// of idle after each restart. An empty one is idle at once, and any other after the least idle.
func (s *shard) keepPartitionsIdle(now int64) {
	hasWaited := s.largestTime() != stream.None && s.committedThrough > s.skippedThrough()
	if !hasWaited {
		return
	}
	// If the clock has closed all windows, the shard was silent as a whole, and its next record starts a new wait.
	wasSilent := s.largestTime() < s.committedThrough
	s.allIdle = wasSilent && s.plan.Idle > s.plan.LeastIdle
	// If windows are overdue, that wait may be under way, and it is not known for which partition.
	overdueFrom := stream.Plus(s.committedThrough, s.plan.MaxSpan(), s.plan.Grace, s.plan.LeastIdle)
	wasMovingOn := !wasSilent && s.largestTime() <= overdueFrom
	for _, p := range s.partitions {
		isEmpty := p.offsets.endAtAssignment == 0 && p.offsets.applied == 0
		wasLeftBehind := wasMovingOn && p.progress.largestTime < s.committedThrough && p.offsets.committed >= p.offsets.endAtAssignment
		if isEmpty || wasLeftBehind {
			p.idle.awaitedSince = stream.Minus(now, s.plan.Idle)
		}
		if isEmpty {
			p.idle.activeSince = p.idle.awaitedSince
		}
	}
}

// newPartition returns the state of a partition at the position where reading starts. now is the clock time.
func (s *shard) newPartition(pos *checkpoint.Position, now int64) *partition {
	source, _ := s.plan.SourceOf(pos.Topic) // the index of the spec's source that the topic belongs to
	// The records from stored.Replay up to pos.Offset have been counted, and are read again to rebuild the open
	// windows. pos.Stop is the offset where a run under --until-end stops, or None. pos.End is where the partition ends
	// now.
	stored := &pos.Checkpoint
	p := &partition{
		Panes: windows.Panes{ID: pos.Partition, Source: source},
		offsets: offsets{
			committed:       pos.Offset,
			applied:         stored.Replay,
			bound:           pos.Stop,
			endAtAssignment: pos.End.High,
			leaderEpoch:     pos.Epoch,
			topic:           stored.Topic,

			committedAtAssignment: pos.Offset,
		},
		progress: progress{
			largestTime:   stored.Largest,
			raisedAt:      stream.None,
			watermark:     stream.None,
			caughtUpAt:    stream.None,
			targetEnd:     pos.End,
			usualDelay:    stored.Delay,
			restoredDelay: stored.Delay,
			historyAge:    stored.HistoryAge,
		},
		idle: idleness{
			activeSince:  now,
			awaitedSince: now,
			silence:      silence{from: max(s.committedThrough, stored.CommittedThrough)},
		},
		skipped: skippedWindows{
			through:        stored.Skipped,
			lateFromOffset: stored.Written().From,
		},
		replay: replayState{
			fromOffset:       stored.Replay,
			ticks:            stored.Ticks,
			leastRefusedTime: math.MaxInt64,
			unknownSchemas:   checkpoint.Recall(stored.Unknown, stored.Forgotten),
			leads:            stored.Leads,
		},
		waitsLeast: pos.WaitsLeast,
		unrevised:  s.restoreUnrevised(stored, now),
		warnings:   s.restoreWarnings(pos),
		input:      stageInput{firstResult: stored.FirstResult(), isFirstStart: pos.IsFirstStart, completeFrom: pos.CompleteFrom},
		lastCommit: knownCommit{offset: stream.None},
	}
	if pos.Committed { // Otherwise the group has no commit, and pos.Offset is only where the partition begins.
		p.lastCommit = knownCommit{offset: pos.Offset, metadata: pos.Metadata}
	}
	if pos.PassesLostRecords() {
		p.commitAgain()
	}
	// If there is nothing to read, the partition is caught up from the start.
	p.progress.noteEnd(pos.End, p.offsets.applied)
	return p
}

// drop forgets a partition and its open panes. It does nothing if the shard does not have the partition.
func (s *shard) drop(id stream.Partition) {
	i, found := s.search(id)
	if !found {
		return
	}
	s.kind.drop(s.partitions[i])
	s.partitions = slices.Delete(s.partitions, i, i+1)
	s.panes = slices.Delete(s.panes, i, i+1)
	s.updateTopicsSection()
	s.basis.counted = false // The partition may have been the last one of its topic.
	// The closed windows open again, so the results that a sink may have refused are no longer waiting.
	s.unblock()
	s.resetClosedThrough()
}

// updateTopicsSection counts the topics of the shard after its partitions have changed. The checkpoints store this
// number, so that a later start can tell that open windows have lost the records of a deleted topic. Only long windows
// store it, which are those that have snapshots.
func (s *shard) updateTopicsSection() {
	if !s.plan.Snapshots.Enabled {
		return
	}
	topics := 0
	for i, p := range s.partitions {
		if i == 0 || p.ID.Topic != s.partitions[i-1].ID.Topic {
			topics++
		}
	}
	s.topicsSection = checkpoint.TopicsSection(s.sink, topics)
}

// resetClosedThrough opens the windows again that are closed but not committed. It is called when closed-through was
// computed with a partition that has left, or without one that has joined or is no longer idle.
func (s *shard) resetClosedThrough() { s.closedThrough = s.committedThrough }

// waitAgainFor is called when a partition has new records. Windows may have been closed without it while it was idle,
// and those that are not committed yet open again.
func (s *shard) waitAgainFor(p *partition) {
	if p.idle.notWaitedFor {
		p.idle.notWaitedFor = false
		s.resetClosedThrough()
	}
}

// raiseCommittedThrough is called after a commit has made the windows final that end at or before an event time. It
// drops the panes that only these windows needed.
func (s *shard) raiseCommittedThrough(through int64) {
	s.committedThrough = through
	s.kind.dropCommitted()
	s.forgetWarnings()
	s.forgetRewrites()

	// If no closed window is left, the next record of a partition that was idle has nothing to open again.
	allClosedAreCommitted := s.committedThrough == s.committableThrough()
	if allClosedAreCommitted {
		for _, p := range s.partitions {
			p.idle.notWaitedFor = false
		}
	}
}

// restartIdleTimeouts makes the shard wait for all its partitions again, as if each had just brought a record at the
// clock time now. Otherwise, the first record after a silence would close windows and make the records of the other
// partitions late.
func (s *shard) restartIdleTimeouts(now int64) {
	s.allIdle = false
	for _, p := range s.partitions {
		p.idle.activeSince = now
		p.idle.awaitedSince = now
	}
}

// noteActivity notes that the event time of a partition has moved on at the clock time now. Records that do not move it
// on leave the partition silent, because they are bad or their producer's clock is wrong. nextOffset follows the records.
func (s *shard) noteActivity(p *partition, nextOffset, now int64) {
	if s.allIdle {
		s.restartIdleTimeouts(now)
	}
	p.idle.activeSince = now
	if nextOffset > p.offsets.endAtAssignment {
		p.idle.awaitedSince = now
	}
}

// largestTime returns the largest event time that any partition has had, or None.
func (s *shard) largestTime() int64 {
	largest := int64(stream.None)
	for _, p := range s.partitions {
		largest = max(largest, p.progress.largestTime)
	}
	return largest
}

// skippedThrough returns the event time up to which windows are skipped, or None. A window is skipped if it may lack
// the records of any one partition.
func (s *shard) skippedThrough() int64 {
	through := int64(stream.None)
	for _, p := range s.partitions {
		through = max(through, p.skipped.through)
	}
	return through
}

// writtenWindows says which of the skipped windows are in the sink all the same, and from which offset of a partition
// on their records are new.
func (s *shard) writtenWindows(p *partition) checkpoint.Written {
	return checkpoint.Written{Through: s.writtenThrough, From: p.skipped.lateFromOffset}
}

// isSkipped reports whether the record at an offset counts as skipped for the final window that ends at the event time
// windowEnd. If it does not, that window was written without the record, which is then late.
func (s *shard) isSkipped(p *partition, offset, windowEnd int64) bool {
	return windowEnd <= s.skippedThrough() && !s.writtenWindows(p).IsLate(offset, windowEnd)
}

// isLateForAny reports whether the record at an offset is late for at least one of the final windows that end in
// [firstEnd, lastEnd]. The skipped windows follow each other without a gap, so it is enough to look at both ends.
func (s *shard) isLateForAny(p *partition, offset, firstEnd, lastEnd int64) bool {
	return firstEnd <= lastEnd && (!s.isSkipped(p, offset, firstEnd) || !s.isSkipped(p, offset, lastEnd))
}
