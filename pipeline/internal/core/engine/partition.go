package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/sessionwindows"
)

// partition is the state of one partition of a shard.
type partition struct {
	windows.Panes
	progress
	partitionDedup
	committed      int64 // the committed offset: records below it only rebuild open windows
	applied        int64 // the next offset to apply
	front          int64 // if it is above applied, the records up to it were looked at, and wait for their spans
	epoch          int32 // leader epoch of the last record applied
	topic          checkpoint.TopicMark
	skippedThrough int64 // windows that end at or before it lack records from before the start
	lateFrom       int64 // from this offset on, records of the skipped windows that were written before are late
	bound          int64 // in a bounded run: where the partition ended at the start; else None

	ticks       []checkpoint.Tick
	refused     int64 // the least event time that the last tick has refused
	snapshot    snapshot
	leads       checkpoint.Leads
	replay      int64 // replay_from of the last commit
	unresolved  checkpoint.UnknownIDs
	sessions    *sessionwindows.Partition // nil for other kinds of windows
	deadLetters []stream.DeadLetter       // for the next commit

	backlogEnd int64 // where the partition ended when it was assigned
	historyAge int64 // as in a checkpoint
	raisedAt   int64 // when a record last raised the largest event time; None: not since the partition was assigned
	silence    silence
	unrevised  unrevisedRanges

	activeSince int64       // when a record last moved event time on, or the partition became active again
	wasIdle     bool        // closed-through did not wait for it
	resumed     bool        // the client was told to read it
	paused      bool        // it is too far ahead of the others, and is not read for a while
	lastCommit  knownCommit // the commit that the broker has

	uncommitted Counts  // since the last commit
	lost        *Losses // since the last commit; nil: nothing was lost
}

// knownCommit is the last commit of a partition. If this worker made it (own), nothing is to be
// committed until the offset or committed-through moves. If it was found at the broker, its metadata is kept to
// compare with.
type knownCommit struct {
	offset           int64
	metadata         string // of a commit that was found
	own              bool
	committedThrough int64 // committed-through of an own commit
}

// commitAgain makes the next commit include the partition, although its offset and committed-through stay the same.
func (p *partition) commitAgain() {
	p.lastCommit.own = false
	p.lastCommit.metadata = ""
}

// reachedOffset is the offset up to which the partition is read.
func (p *partition) reachedOffset() int64 { return max(p.applied, p.front) }

func (p *partition) replaying() bool { return p.applied < p.committed }

// checkpoint is what a commit at p.applied has to remember.
func (p *partition) checkpoint(s *shard, closed int64) checkpoint.Checkpoint {
	plan := s.plan
	c := checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint,
		Replay:      s.kind.replayFrom(p, closed),
		Largest:     p.largestTime,
		Delay:       p.usualDelay,
		Topic:       p.topic,
		Closed:      closed,
		Skipped:     p.skippedThrough,
		HistoryAge:  p.historyAge,
		Leads:       p.leads,
		Settings:    plan.Settings,
		Start:       plan.Start,
	}
	c.Sections[checkpoint.SectionCalendar] = checkpoint.CalendarMark(plan.Windows, closed)
	c.Sections[checkpoint.SectionIdentity] = plan.Sources[p.Source].IdentitySection
	c.Sections[checkpoint.SectionTopics] = s.topicsSection
	c.Sections[checkpoint.SectionSnapshot] = p.snapshot.section(c.Replay)
	c.Sections[checkpoint.SectionRevise] = checkpoint.ReviseSection(p.unrevised.all.From, p.unrevised.all.To)
	c.Sections[checkpoint.SectionBasis] = s.basisSection(p)
	c.Sections[checkpoint.SectionWritten] = s.writtenWindows(p).Section()
	c.Sections[checkpoint.SectionUnique] = p.dedupSection(c.Replay)
	first := p.firstOffsetRead(c.Replay)
	c.Ticks = checkpoint.TicksFrom(p.ticks, first)
	c.Unknown, c.Forgotten = p.unresolved.Since(first)
	if id, data := s.kind.section(p, closed); data != "" {
		c.Sections[id] = data
	}
	return c
}

// pruneReplayState drops what a replay of windows from an offset on does not need.
func (p *partition) pruneReplayState(replay int64) {
	r := p.firstOffsetRead(replay)
	p.replay, p.filterStart, p.ticks = replay, p.dedupStartFor(replay), checkpoint.TicksFrom(p.ticks, r)
	ids, forgotten := p.unresolved.Since(r)
	p.unresolved = checkpoint.Recall(ids, forgotten)
}
