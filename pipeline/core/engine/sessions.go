package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/core/windows/sessionwindows"
)

// This file has the kind of windows for window.session. It connects a shard, the set of partitions whose records are
// aggregated together, to package sessionwindows, which has the rules.
//
// A session ends where the records of its group pause for the gap. It closes, and waits for a commit, when the event
// time closed-through is one gap past its last record. It is final when committed-through has come that far too.
//
// A row is one object of a record. Each partition has a bar, the event time before which its rows are late. Place
// compares a row with the bar, and Pass then raises the bar to the row's time minus grace. A row that is in time goes
// into a pane, which here is a stretch of event time as wide as the gap, and is identified by its end. A late row has
// no such pane. To count it, the engine uses plan.Pane, whose windows are the milliseconds at which sessions can close.
//
// After a restart, a replay reads the records of the open sessions again. The parameter firstReading is false for them.
// A checkpoint is the metadata of a committed offset, and tells that replay where to begin. Times are in ns.

// sessions is the kind of windows that end where their group pauses.
type sessions struct {
	clockKind                       // has the shard, and the methods that are the same as for windows on the clock
	table     *sessionwindows.Table // the open sessions of all partitions
	states    []*windows.Loose      // reused memory for the accumulators of the session that is being listed
}

func newSessions(s *shard) windowing {
	window := s.plan.Spec.Window
	rules := sessionwindows.Rules{
		Gap:       int64(window.Session),
		Max:       int64(window.Max),
		Grace:     s.plan.Grace,
		MaxGroups: s.plan.Spec.MaxGroups,
	}
	return windowing{kind: &sessions{clockKind: clockKind{s}, table: sessionwindows.NewTable(rules, s.store)}}
}

// timesAtReading returns committed-through and the clock time, which help to decide whether a record is late. In a
// replay both are None, because it cannot know what they were when the record was first read. The checkpoint has the
// decisions that depended on them.
func (k *sessions) timesAtReading(firstReading bool) (committedThrough, now int64) {
	if !firstReading {
		return stream.None, stream.None
	}
	return k.shard.committedThrough, k.shard.scratch.now
}

// writtenBefore returns the time up to which an earlier run is known to have written sessions before the record at an
// offset arrived. It is None for the records that the log had at the resume from the sink, and in a replay.
func (k *sessions) writtenBefore(p *partition, offset int64, firstReading bool) int64 {
	if !firstReading || offset < p.skipped.lateFromOffset {
		return stream.None
	}
	return k.shard.writtenThrough
}

// applyRun applies the row from, and those after it that go into the same pane, come before the index to, and have
// event times of at most timeLimit. Each row is a record. It returns the first row that it has not applied, and the
// largest event time of those that it has.
func (k *sessions) applyRun(
	p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool,
) (next int, largestTime int64, err error) {
	s := k.shard
	offset := b.Offsets[from]
	eventTime := b.Times[from]
	passes := s.store.Passes(p.Source) // 1 for each row that is neither filtered nor a duplicate; nil if no row is either
	if passes != nil && passes[from] != 1 {
		return k.skipFiltered(p, b, from, to, timeLimit, firstReading)
	}

	committedThrough, now := k.timesAtReading(firstReading)
	writtenThrough := k.writtenBefore(p, offset, firstReading)
	firstTime, paneEnd, inTime := p.sessions.Place(offset, eventTime, committedThrough, writtenThrough)
	p.sessions.Pass(offset, eventTime, now)
	isLate := !inTime // In a replay, this includes the rows that no open session needs any more.
	if isLate {
		err = s.applyPlaced(p, b, s.plan.Pane(eventTime), isLate, from, from+1, firstReading)
		return from + 1, eventTime, err
	}
	// Place has found that the times in [firstTime, paneEnd) share this pane. PassRun raises the bar for the following
	// rows with such times, and stops at the first that needs Place again. applyPlaced then accumulates and counts
	// them.
	next, largestTime = p.sessions.PassRun(b, passes, from+1, to, firstTime, min(paneEnd-1, timeLimit), now)
	err = s.applyPlaced(p, b, paneEnd, isLate, from, next, firstReading)
	return next, max(largestTime, eventTime), err
}

// skipFiltered is applyRun for a run of rows that are filtered or duplicates. They move the watermark, but do not raise
// the bar. So they make no other row late, and where can keep out a producer whose clock is wrong.
func (k *sessions) skipFiltered(
	p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool,
) (next int, largestTime int64, err error) {
	passes := k.shard.store.Passes(p.Source)
	largestTime = b.Times[from]
	for next = from; next < to && passes[next] != 1 && b.Times[next] <= timeLimit; next++ {
		largestTime = max(largestTime, b.Times[next])
	}
	// None of the rows passes, so applyPlaced only counts them, and does not look at their place.
	const noPane, noOpenWindow = 0, true
	err = k.shard.applyPlaced(p, b, noPane, noOpenWindow, from, next, firstReading)
	return next, largestTime, err
}

// placeRecord lists rows of one record in r.passing, each with its pane, and counts the late ones in r.finalEnd.
// timeLimit is the largest event time that max_future accepts.
//
// The bar is raised only after the last row. So all rows are compared with the records before this one, and their order
// within the record does not matter.
func (k *sessions) placeRecord(
	p *partition, b *stream.Batch, r *record, rows windows.Selection, timeLimit int64, firstReading bool,
) {
	committedThrough, now := k.timesAtReading(firstReading)
	writtenThrough := k.writtenBefore(p, r.Offset, firstReading)
	largestTime := int64(stream.None)
	for n := range rows.Length() {
		row := rows.At(n)
		eventTime := b.Times[row]
		pane := eventTime // A row beyond the limit needs no real pane, because the caller refuses its whole record.
		if eventTime <= timeLimit {
			largestTime = max(largestTime, eventTime)
			_, paneEnd, inTime := p.sessions.Place(r.Offset, eventTime, committedThrough, writtenThrough)
			if inTime {
				pane = paneEnd
			} else {
				pane = k.shard.plan.Pane(eventTime)
				r.finalEnd++
			}
		}
		r.passing = append(r.passing, paneRow{pane: pane, row: int32(row)})
	}
	if largestTime != stream.None {
		p.sessions.Pass(r.Offset, largestTime, now)
	}
}

// groupCount returns how many groups have records in a pane.
func (*sessions) groupCount(p *partition, paneEnd int64) int { return p.sessions.Groups(paneEnd) }

// overflow returns the first of the rows whose group would exceed max_groups in a pane, and the reason for refusing it.
// The reason is empty if all rows fit.
func (k *sessions) overflow(p *partition, paneEnd int64, rows []int32) (row int32, reason string) {
	hasGroup := func(id string) bool { return p.sessions.Has(id, paneEnd) }
	return k.shard.store.OverflowLoose(&p.Panes, p.sessions.Groups(paneEnd), rows, hasGroup)
}

// accumulate adds rows of one pane to the sessions of their groups, and returns the rows that are refused.
func (*sessions) accumulate(p *partition, b *stream.Batch, paneEnd int64, rows windows.Selection) []windows.Refusal {
	return p.sessions.Accumulate(b, paneEnd, rows)
}

// lateThrough returns the event time that a partition's next record has to reach in order to be in time. That is the
// later of closed-through and the partition's own bar. It serves only to estimate how much more grace a late record
// would have needed.
func (k *sessions) lateThrough(p *partition) int64 {
	return max(k.clockKind.lateThrough(p), p.sessions.Bar())
}

// reach returns how much event time has to be held in any case, beside grace. For sessions that is the gap. It limits
// how far a partition may be read ahead of the others when memory is short.
func (k *sessions) reach() int64 { return k.table.Gap }

// countSamples counts the sessions that begin by the event time startThrough and close after through, and the values
// that they count against max_samples.
func (k *sessions) countSamples(startThrough, through int64) (values int64, sessionCount int) {
	return k.table.Samples(startThrough, through)
}

// committableThrough returns how far a commit can raise committed-through. That is closed-through, rounded down to a
// step of normally one millisecond.
//
// Each value of committed-through that makes a record late has to be stored in the checkpoint, for the replay. So the
// step grows while a partition has many of them. The last sessions of a bounded run (--until-end) or before a silence
// are exempt: closed-through goes no further then, so a larger step would keep them open.
func (k *sessions) committableThrough() int64 {
	s := k.shard
	step := sessionwindows.Grain // one millisecond
	for _, p := range s.partitions {
		if !p.bounded() {
			step = max(step, p.sessions.Step())
		}
	}
	if step > sessionwindows.Grain && s.closedThrough >= s.lastOpenEnd() { // All sessions are closed.
		step = sessionwindows.Grain
	}
	// Pane rounds down to a multiple of step.
	return stream.Windows{Size: step, Advance: step}.Pane(s.closedThrough)
}

// waiting estimates how many results wait for a commit, and how many group states the commit frees. Each closed session
// counts as one of both. Counting stops at about plan.MaxResults, since one commit takes no more.
func (k *sessions) waiting() (results, states int) {
	closed := k.table.Waiting(k.shard.committedThrough, k.shard.committableThrough(), k.shard.plan.MaxResults)
	return closed, closed
}

// emit lists the results of about maxResults closed sessions at most, in the order in which they closed. through is the
// event time up to which none is left out. all is always false, which makes the caller commit exactly up to through.
func (k *sessions) emit(e windows.Emission, maxResults int) (results []stream.Result, through int64, all bool) {
	store := k.shard.store
	firstResult := len(store.Results()) // The store also has the results of the other shards in this commit.
	closed, through := k.table.Closed(k.shard.committedThrough, k.shard.committableThrough(), maxResults)
	store.BeginInside(e) // This prepares the functions of series, such as increase, for the shard's sessions.
	for i := range closed {
		session := &closed[i]
		k.states = session.States(k.states[:0])
		result := store.EmitLoose(e, session.Start, session.End, k.states)
		result.After = session.Closes - session.End // A session ends at its last record, and closes only later.
	}
	store.ChooseResults(e, firstResult)
	return store.Results()[firstResult:], through, false
}

// dropCommitted drops the sessions that a commit has made final, and then the panes that only they needed.
func (k *sessions) dropCommitted() {
	k.table.Forget(k.shard.committedThrough)
	for _, p := range k.shard.partitions {
		p.sessions.Forget(k.shard.committedThrough, p.offsets.applied)
	}
}

// nextEnd returns the earliest closed-through at which a session of the shard can close. It returns None if the
// partition has no records in open sessions. The status reports from it when the next result is due.
func (k *sessions) nextEnd(p *partition) int64 {
	if k.lastEnd(p) <= k.shard.committedThrough { // None is less than any other time.
		return stream.None
	}
	return k.table.Due(k.shard.committedThrough)
}

// lastEnd returns the closed-through at which all sessions with records of a partition are closed, or None if there is
// no such session.
func (*sessions) lastEnd(p *partition) int64 { return p.sessions.End() }

// restore adds a newly assigned partition to the table, with what section has stored in its last checkpoint.
func (k *sessions) restore(p *partition, pos checkpoint.Position) {
	p.sessions = k.table.Add(&p.Panes, pos.Checkpoint.Sessions())
}

func (*sessions) drop(p *partition) { p.sessions.Drop() }

// replayFrom returns the first offset of a partition that a replay needs, once the sessions that close by the event
// time committingThrough are final.
func (k *sessions) replayFrom(p *partition, committingThrough int64) int64 {
	// A session reaches across partitions. While one of them is missing or replaying, sessions lack records and may seem
	// to end too soon, so the offset of the last commit stays.
	if !k.shard.readyToCommit() {
		return p.replay.fromOffset
	}
	offset, _ := p.sessions.Replay(committingThrough, p.offsets.applied)
	return offset
}

// section returns what a checkpoint has to store so that the replay finds the same records late, in a commit that makes
// the sessions final that close by committingThrough.
func (*sessions) section(p *partition, committingThrough int64) (checkpoint.Section, string) {
	_, stored := p.sessions.Replay(committingThrough, p.offsets.applied)
	return checkpoint.SectionSessions, stored.Encode()
}
