package member

import (
	"cmp"
	"context"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file answers the polls of the worker, the one goroutine that aggregates and commits. A poll sends no request to
// Kafka itself. It passes the worker's wishes on to other goroutines, and collects what they have ready.
//
// Readers fetch and decode records ahead of the worker, and hand them over in chunks, with one batch for each of a
// chunk's partitions. Events are changes of the assignment, which kgo's callbacks queue.

// How long a poll waits if nothing comes. The worker takes a step after each poll, in which it also looks whether
// results have waited long enough for their commit, and whether partitions have become idle.
const (
	pollWait  = 50 * time.Millisecond            // the usual wait
	pollPaced = fetchEvery + 20*time.Millisecond // long enough for the next fetch, while fetches are spaced out
	pollIdle  = 250 * time.Millisecond           // the wait of a membership that is idle
)

// idleAfterPolls is after how many polls in a row without a chunk a membership counts as idle.
const idleAfterPolls = 10

// Poll implements engine.Client. It returns at most one chunk, whose batches are valid until the next call.
func (m *Membership) Poll(req engine.Request) (engine.Fetch, error) {
	m.resume(req.Resume)
	m.readAgain(req.Again) // These partitions continue at other offsets.
	for _, id := range req.Pause {
		if a, ok := m.assignments[id]; ok {
			a.reader.send(change{kind: pauseReading, id: id})
		}
	}
	if req.SmallFetches { // This holds until a commit shows how large the results really are.
		m.smallResults.Store(true)
	}
	m.pacer.resultsWait.Store(req.ResultsWait)
	m.askForEnds(req.Ends)
	m.upload(req.Save)        // These snapshots of open windows are written in the background.
	if m.workerChunk != nil { // The worker is done with the chunk of the previous poll.
		m.returnChunk(m.workerChunk)
		m.workerChunk = nil
	}

	var fetch engine.Fetch
	fetch.Ends = m.awaitInput()

	// The worker applies the events before the batches. So we follow the events first too, and then drop the batches and
	// errors of the partitions that they have taken away.
	var err error
	fetch.Events, fetch.Generation, err = m.queue.take()
	for _, e := range fetch.Events {
		m.Watch.Follow(e)
		m.followEvent(e)
	}
	// Spans are windows that another topic declares. The worker no longer needs those that end by req.CommittedThrough.
	fetch.Spans = m.spans.take(fetch.Events, req.CommittedThrough)
	m.ownsPartitions.Store(len(m.startOffsets) > 0)
	fetch.Marks = m.marks.take()
	fetch.Unused = m.Topics.Unused()
	fetch.Untiled = m.untiledSources()
	if m.workerChunk != nil {
		fetch.Batches = m.stillAssigned(m.workerChunk)
		fetch.Withheld = m.workerChunk.withheld // These records exist, under whichever assignment they were fetched.
		failure := m.workerChunk.failure
		if failure != nil && m.isCurrent(failure.id, failure.assignmentNumber) {
			err = cmp.Or(err, failure.err)
		}
	}

	fetch.State = m.followState()   // the offsets that the state topic has
	fetch.Saves = m.Backfill == nil // A backfill saves no snapshots, because nobody continues from its commits.
	fetch.Saved = m.uploads.take()  // the uploads of snapshots that have ended
	fetch.Now = m.clock.Now()
	// A commit would have to wait if the previous transaction is not complete yet, or if brokers have asked for a pause.
	fetch.Busy = m.lastTransaction.busy() || m.throttle.paused()
	fetch.Most = m.throttle.limit() // how many results a commit may have under a quota, or 0 for any number
	fetch.Letters = cluster.LetterLimit()
	fetch.Relaxed = m.pacer.relaxed()

	// If the membership was cancelled, other errors are only consequences of that.
	return fetch, cmp.Or(m.ctx.Err(), err)
}

// awaitInput waits for a moment until there is something for the worker. If a chunk comes, it becomes m.workerChunk. If
// the answer to askForEnds comes, it is returned. In all other cases the result is nil.
func (m *Membership) awaitInput() map[stream.Partition]stream.End {
	wait := pollWait
	switch {
	case m.emptyPolls > idleAfterPolls:
		wait = pollIdle
	case m.emptyPolls == 0 && !m.UntilEnd && m.pacer.paces():
		// The previous poll brought records, and the fetch for the next ones is being held back, so we wait for that.
		// The pacer spaces out fetches while there is no backlog, but readers do not use it under --until-end.
		wait = pollPaced
	}

	m.emptyPolls++ // This poll counts as empty until it gets a chunk.
	if m.emptyPolls == idleAfterPolls {
		m.caughtUp()
	}

	// Too many dead letters make the worker commit after each poll. So as long as they are refused, it gets no further ones.
	decoded := m.decoded
	if m.lettersRefused {
		decoded = nil
		m.lettersRefused = false
		m.emptyPolls = 0 // The backlog is not over.
	}

	m.pollTimer.Reset(wait)
	select {
	case c := <-decoded:
		m.workerChunk = c
		m.emptyPolls = 0
		m.wakeReaders()
	case ends := <-m.endAnswers:
		m.askingForEnds.Store(false)
		return ends
	case <-m.wakeUps: // There are events, spans, marks, outcomes of uploads or an error, which Poll collects.
	case <-m.pollTimer.C:
	case <-m.ctx.Done():
	}
	return nil
}

// caughtUp frees what only a backlog needs. A free chunk keeps all records of the poll that it was decoded from in
// memory until it is used again, which may be long for an idle membership. caughtUp also forgets how many records were
// unread at the assignment, so that this backlog starts no further readers.
func (m *Membership) caughtUp() {
	m.releaseFreeChunks()
	m.recordPool.giveUpBytes()
	m.countFurtherReaders(0)
	for id, start := range m.startOffsets {
		m.startOffsets[id] = startOffset{offset: start.offset, unread: 0}
	}
}

// askForEnds asks brokers in the background where partitions end, which the worker needs to tell whether they are idle.
// A later poll returns the answer. As long as the worker has not taken it, further questions are ignored.
func (m *Membership) askForEnds(ids []stream.Partition) {
	if len(ids) == 0 {
		return
	}
	mayAsk := m.askingForEnds.CompareAndSwap(false, true)
	if !mayAsk {
		return
	}
	m.spawn(func() {
		ctx, cancel := context.WithTimeout(m.ctx, m.Timing.Request())
		defer cancel()
		// The pipelines of a process share answers that are recent enough. That is an eighth of the time after which a
		// partition counts as idle, but between 25 and 500 ms.
		maxAge := cluster.EndsAge(m.Plan.Spec.Idle)
		// Each answer says when it was asked for, by m.clock.
		ends, err := m.Cluster.Ends(ctx, ids, maxAge, m.clock)
		m.reportEnds(err)
		// After an error, ends lacks some or all partitions, but it is still sent, so that the worker can ask again. The
		// send never blocks, since the channel has room for the one answer that can be under way.
		m.endAnswers <- ends
	})
}

// reportEnds notes why a request for the ends of partitions has failed. Brief failures are normal while a leader moves.
// If they last, status.ReportStalls raises the problem, and later clears it.
func (m *Membership) reportEnds(err error) {
	if err == nil || m.ctx.Err() != nil {
		return
	}
	f := finding.Problem(finding.EndOffsetsUnknown,
		"Could not fetch the end offsets of source partitions: %s Results that wait for an idle partition are "+
			"delayed until a retry succeeds.", words.Stop(err.Error())).
		Do("If this continues, check that the partitions have leaders which this worker can reach.").
		With("error", err)
	f.Severity = finding.Note
	m.Problems.Mention(f)
}
