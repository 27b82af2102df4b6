package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/core/windows/sessionwindows"
)

// This file has the state of one partition of a shard, and makes its checkpoint.
//
// A shard is the set of partitions whose records are aggregated together. A pane is a stretch of event time that no
// window boundary divides, and an open window is the sum of its panes. Open panes are not part of a commit. Instead,
// the checkpoint, which is the metadata of the committed offset, says from which offset the next owner of the
// partition has to read the records again. Reading them again is the replay. Committed-through is the event time by
// which all windows of the shard are final.
//
// All times are in nanoseconds since the epoch. An event time comes from a record, and a clock time from Fetch.Now or
// stream.End.Asked. stream.None is less than any other time or offset. CheckInvariants checks the relations that the
// comments on the fields state.

// partition is the state of one partition in one window size. It is made when the partition is assigned, and dropped
// when the partition is lost or assigned again. So "never goes back" below means "within one assignment".
type partition struct {
	// Panes has the open panes, the partition's ID, and the index of its Source in the plan.
	windows.Panes
	// sessions has the open sessions, which are not kept in Panes. It is nil for other kinds of windows.
	sessions *sessionwindows.Partition

	offsets     offsets           // how far the partition is read and committed
	progress    progress          // how far its event time has come
	marks       stages.Track      // how far the pipeline that writes it has come, in a second stage
	input       stageInput        // where the results of that pipeline begin
	idle        idleness          // whether the shard has to wait for it
	scan        scan              // what a first reading has shown of its unread records, under --until-end
	flow        flowControl       // whether the client fetches it
	skipped     skippedWindows    // the windows that began before reading did
	replay      replayState       // what the next owner needs to decide on each record as this worker did
	snapshot    snapshot          // the last saved copy of the open panes, which shortens a replay
	dedup       partitionDedup    // the state of source.unique
	unrevised   unrevisedRanges   // the committed windows that lack late records, under updates.revise
	warnings    partitionWarnings // which of its windows may not be exact
	uncommitted uncommitted       // what waits for the next commit
	lastCommit  knownCommit       // the commit that the broker has

	// waitsLeast says that the retention of its topic is too short for the default wait (waiting.go).
	waitsLeast bool
}

// offsets says how far a partition is read and committed. As in Kafka, each offset is that of the next record, so it
// is one more than that of the last record that it covers.
//
//	during a replay      replay.fromOffset <= applied < committed
//	after the replay     replay.fromOffset <= committed <= applied
type offsets struct {
	// committed is the group's committed offset. Before the first commit, it is the offset where the partition
	// begins. Records below it have been counted, so reading them again only rebuilds open windows. It never goes
	// back, and a commit sets it to applied.
	committed int64
	// applied is the offset of the next record to apply. It starts at replay.fromOffset and never goes back.
	applied int64
	// lookedAhead is the offset up to which the gate of spans has looked at records (gate.go). If it is above
	// applied, the records in between wait until their spans are known. It never goes back, and is 0 without a gate.
	lookedAhead int64
	// bound is the offset where a bounded run, such as one under --until-end, stops reading: the end of the
	// partition when the run started, or the committed offset if another member of the group has got further. It is
	// None in a run without an end. None of the three offsets above passes it, except that Ended sets it to applied
	// even if the gate has looked further.
	bound int64
	// endAtAssignment is the partition's high watermark in Kafka when it was assigned. The records below it are
	// the backlog, and the later ones were written while this worker had the partition.
	endAtAssignment int64
	// committedAtAssignment is what committed was at that time.
	committedAtAssignment int64

	// leaderEpoch is the leader epoch of the record before applied. It is committed with the offset.
	leaderEpoch int32
	// topic identifies the topic that these offsets belong to, since a recreated topic has the same name.
	topic checkpoint.TopicMark
}

// idleness has what decides whether a partition is idle, and what has happened while it was. A shard closes windows
// without waiting for its idle partitions (watermark.go).
type idleness struct {
	// activeSince is the clock time at which the idle timeout last began: when a record moved the partition's
	// event time on, or when the partition became active again. It is never after the time of the last poll.
	activeSince int64
	// awaitedSince is the clock time at which the default idle last began, and is at most activeSince. Reading a backlog
	// does not move it, because records that were there at the assignment do not show that a producer is at work.
	awaitedSince int64
	// notWaitedFor is set if the shard may have closed windows without waiting for this partition, and these are
	// not committed yet. The partition's next record then opens them again.
	notWaitedFor bool
	// silence is the last period in which windows were closed without this partition.
	silence silence
}

// flowControl is what the client was told about fetching a partition. It fetches if resumed is set and paused is not.
type flowControl struct {
	// resumed is set once the client has been told to start reading, and then stays set. That only happens when
	// the partition has a commit, so lastCommit.offset is not None.
	resumed bool
	// paused is set while the partition is too far ahead of the others, or while the sink refuses the results of
	// its shard. Only a resumed partition is paused.
	paused bool
}

// skippedWindows says which windows get no result because they lack records of this partition from before the
// start of reading.
type skippedWindows struct {
	// through is an event time: the windows that end at or before it are skipped. It is None if no window is.
	// Skipped windows are final, so it is at most the shard's committedThrough, or its leadInThrough.
	through int64
	// lateFromOffset matters for the skipped windows that an earlier run has written (shard.writtenThrough). Their
	// records below this offset are merely read again and count as skipped. From this offset on, they are late.
	lateFromOffset int64
}

// replayState is what a checkpoint has to remember so that a replay treats each record as the first reading did.
type replayState struct {
	// fromOffset is the first offset that the open windows needed at the last commit, which the checkpoint calls
	// replay_from. Until this worker commits, it is the offset where the worker began to apply records. It is at
	// most offsets.committed and at most offsets.applied.
	fromOffset int64
	// ticks are the rounded clock readings against which max_future was checked (tick.go). Their minutes
	// increase, and their offsets never decrease.
	ticks []checkpoint.Tick
	// leastRefusedTime is the least event time that max_future has refused under the last tick, or math.MaxInt64
	// if it has refused none. It is kept up to date only if the plan has snapshots or the source has unique.
	leastRefusedTime int64
	// unknownSchemas are the schema ids that the registry did not know. A replay refuses the same records, even
	// if the registry knows these ids by then.
	unknownSchemas checkpoint.UnknownIDs
	// leads locate the records that a search by timestamp would miss, for the replay of a changed spec.
	leads checkpoint.Leads
}

// uncommitted is what has happened to the records from offsets.committed on. It is reported only when a commit has
// succeeded, because after a crash the next owner counts the same records again.
type uncommitted struct {
	// counts has the outcome of each offset from offsets.committed up to offsets.applied. It also has those of the
	// records that the gate of spans has applied early, so counts.Offsets() is that distance plus counts.Early.
	counts Counts
	// losses are the records that are in no result, by reason. It is nil if there are none.
	losses *Losses
	// misses are the rows that matched nothing in a lookup table.
	misses missList
	// deadLetters go into the partition's next commit. Their records lie from offsets.committed up to
	// offsets.applied, or up to offsets.lookedAhead if the gate of spans has applied them early.
	deadLetters []stream.DeadLetter
	// letterBytes is the memory of deadLetters.
	letterBytes int64
}

// knownCommit is the commit that the broker has for a partition. It lets the worker leave out commits that would change
// nothing.
type knownCommit struct {
	// offset is the committed offset. It is None if the partition has no commit yet, and otherwise equals
	// offsets.committed.
	offset int64
	// own is set if this worker has made the commit, or has found that it would make the same one. Nothing then has
	// to be committed until the offset or committed-through moves.
	own bool
	// committedThrough is the committed-through time in the commit, if own is set. It is at most that of the shard,
	// and can be less because the offsets of a large shard are split over several commits.
	committedThrough int64
	// metadata is that of a commit which was found at the broker. It is compared with the next checkpoint, and is
	// empty if own is set.
	metadata string
}

// commitAgain makes the next commit include the partition, even if its offset and committed-through stay the same. It
// is called when something else in its checkpoint has changed.
func (p *partition) commitAgain() {
	p.lastCommit.own = false
	p.lastCommit.metadata = ""
}

// reachedOffset returns the offset up to which the partition has been read, including the records that wait at the gate
// of spans.
func (p *partition) reachedOffset() int64 { return max(p.offsets.applied, p.offsets.lookedAhead) }

// replaying reports whether records below the committed offset still have to be read again.
func (p *partition) replaying() bool { return p.offsets.applied < p.offsets.committed }

// checkpoint returns the checkpoint for a commit at offsets.applied, in which the windows of the shard s are final up
// to the event time committingThrough.
func (p *partition) checkpoint(s *shard, committingThrough int64) checkpoint.Checkpoint {
	plan := s.plan
	c := checkpoint.Checkpoint{
		Fingerprint:      plan.Fingerprint,
		Replay:           s.kind.replayFrom(p, committingThrough),
		Largest:          p.progress.largestTime,
		Delay:            p.progress.usualDelay,
		Topic:            p.offsets.topic,
		CommittedThrough: committingThrough,
		Skipped:          p.skipped.through,
		HistoryAge:       p.progress.historyAge,
		Leads:            p.replay.leads,
		Settings:         plan.Settings,
		Start:            plan.Start,
	}
	// Sections are encoded parts that only some pipelines need. One that is "" is not stored.
	c.Sections[checkpoint.SectionCalendar] = checkpoint.CalendarMark(plan.Windows, committingThrough)
	c.Sections[checkpoint.SectionIdentity] = plan.Sources[p.Source].IdentitySection
	c.SetTables(plan.Sources[p.Source].TableMarks)
	c.Sections[checkpoint.SectionTopics] = s.topicsSection
	c.Sections[checkpoint.SectionSnapshot] = p.snapshot.section(c.Replay)
	c.Sections[checkpoint.SectionRevise] = checkpoint.ReviseSection(p.unrevised.all.From, p.unrevised.all.To)
	c.Sections[checkpoint.SectionBasis] = s.basisSection(p)
	c.Sections[checkpoint.SectionEdited] = checkpoint.EditedSection(s.basis.editedThrough)
	c.Sections[checkpoint.SectionUnchanged] = s.unchanged.section
	c.Sections[checkpoint.SectionWritten] = s.writtenWindows(p).Section()
	c.Sections[checkpoint.SectionSink] = s.history.section
	c.Sections[checkpoint.SectionInput] = s.inputSection(p, committingThrough)
	c.Sections[checkpoint.SectionUnique] = p.dedupSection(c.Replay)
	c.Sections[checkpoint.SectionWarnings] = s.warningsSection(p, committingThrough, max(c.Replay, p.snapshot.Offset))

	// Deduplication starts to read earlier than the windows do, and needs the ticks and the unknown schema ids too.
	firstOffset := p.firstOffsetRead(c.Replay)
	c.Ticks = checkpoint.TicksFrom(p.replay.ticks, firstOffset)
	// Forgotten is the last offset that may have been refused for an id which Unknown does not list, or None.
	c.Unknown, c.Forgotten = p.replay.unknownSchemas.Since(firstOffset)

	// Sessions, spans and the last samples of counters each have a section of their own.
	if id, data := s.kind.section(p, committingThrough); data != "" {
		c.Sections[id] = data
	}
	return c
}

// pruneReplayState is called after a commit whose open windows need the records from the offset replayFrom on. It drops
// what only a replay of earlier records would need.
func (p *partition) pruneReplayState(replayFrom int64) {
	firstOffset := p.firstOffsetRead(replayFrom) // Deduplication can make this earlier than replayFrom.
	p.replay.fromOffset = replayFrom
	p.dedup.start = p.dedupStartFor(replayFrom) // where deduplication has to begin for such a replay
	p.replay.ticks = checkpoint.TicksFrom(p.replay.ticks, firstOffset)
	// forgotten is the last offset that may have been refused for an id which is not among ids, or None.
	ids, forgotten := p.replay.unknownSchemas.Since(firstOffset)
	p.replay.unknownSchemas = checkpoint.Recall(ids, forgotten)
}
