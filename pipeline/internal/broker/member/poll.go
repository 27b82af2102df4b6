package member

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// How long a poll waits for records. If none come, the worker steps this often, to see
// whether results have waited long enough or partitions were silent. After emptyPolls
// empty polls in a row, it steps less often. While fetches are paced, the next one is waited for.
const (
	pollPaced      = fetchEvery + 20*time.Millisecond
	pollWait       = 50 * time.Millisecond
	pollIdle       = 250 * time.Millisecond
	idleAfterPolls = 10
)

// Poll implements engine.Client. It returns what was polled and decoded ahead.
func (m *Membership) Poll(req engine.Request) (engine.Fetch, error) {
	m.resume(req.Resume)
	m.readAgain(req.Again)
	for _, id := range req.Pause {
		if l, ok := m.assignments[id]; ok {
			l.reader.send(change{kind: pauseReading, id: id})
		}
	}
	m.askForEnds(req.Ends)
	m.upload(req.Save)
	if m.workerChunk != nil {
		m.chunkPool.put(m.workerChunk)
		m.workerChunk = nil
	}
	f := engine.Fetch{Ends: m.awaitInput()}
	var err error
	f.Events, f.Generation, err = m.queue.take()
	for _, e := range f.Events {
		m.Watch.Follow(e)
		m.followEvent(e)
	}
	f.Spans = m.spans.take(f.Events, req.Decided)
	if m.workerChunk != nil {
		f.Batches = m.stillAssigned(m.workerChunk)
		if wrong := m.workerChunk.failure; wrong != nil && m.assignments[wrong.id].number == wrong.assignmentNumber {
			err = cmp.Or(err, wrong.err)
		}
	}
	f.State, f.Saves, f.Saved = m.followState(), m.Backfill == nil, m.uploads.take()
	f.Now, f.Busy, f.Most = m.clock.Now(), m.lastTransaction.busy() || m.throttle.paused(), m.throttle.limit()
	return f, cmp.Or(m.ctx.Err(), err)
}

// awaitInput waits for a chunk, which it takes, for the ends of partitions, or for events.
func (m *Membership) awaitInput() map[stream.Partition]stream.End {
	wait := pollWait
	switch {
	case m.emptyPolls > idleAfterPolls:
		wait = pollIdle
	case m.emptyPolls == 0 && !m.UntilEnd && m.pacer.paces():
		wait = pollPaced
	}
	if m.emptyPolls++; m.emptyPolls == idleAfterPolls {
		m.caughtUp()
	}
	m.pollTimer.Reset(wait)
	select {
	case m.workerChunk = <-m.decoded:
		m.emptyPolls = 0
	case ends := <-m.endAnswers:
		m.askingForEnds.Store(false)
		return ends
	case <-m.wakeUps:
	case <-m.pollTimer.C:
	case <-m.ctx.Done():
	}
	return nil
}

// caughtUp frees what only a backlog needs. Chunks would otherwise keep the polls that
// they came from until they are used again.
func (m *Membership) caughtUp() {
	m.chunkPool.each(m.releaseChunk)
	for id, at := range m.startOffsets {
		m.startOffsets[id] = startOffset{offset: at.offset}
	}
}

// fetchError returns nil for an error that a later poll resolves by itself. Any other
// error ends the membership, since kgo reports only once that it drops a partition.
func (m *Membership) fetchError(fe kgo.FetchError) error {
	switch {
	case fe.Topic == "" && (fe.Err == context.DeadlineExceeded || fe.Err == context.Canceled) && m.ctx.Err() == nil: //nolint:errorlint // kgo's own word for a poll that was cut short, and no error that wraps it
		return nil
	case m.ctx.Err() != nil:
		return m.ctx.Err()
	case retry.Session.Has(fe.Err):
		return cluster.StopFor(fe.Err, "the brokers refuse a session timeout of %v: set --session-timeout between their group.min.session.timeout.ms "+
			"and group.max.session.timeout.ms, which are 6s and 30m by default", m.Timing.Session)
	case retry.Gone.Has(fe.Err):
		if err := m.Owner.CheckDeleted(m.ctx, 0); err != nil {
			return err
		}
		return cluster.StopFor(fe.Err, "topic %s, partition %d: the records to be read next are gone from the broker (%v): retention removed them, or the log was truncated; "+
			"start once with --accept-offsets to continue with the next whole window, and raise the topic's retention", fe.Topic, fe.Partition, fe.Err)
	}
	if next, err := cluster.TooLarge(fe); err != nil {
		return stream.Stopf("%v; set the offset of the group to %d, and start once with --accept-offsets, to continue behind it", err, next)
	}
	what := "work in group " + m.Group
	if fe.Topic != "" {
		what = fmt.Sprintf("fetch topic %s, partition %d", fe.Topic, fe.Partition)
	}
	if retry.Denied.Has(fe.Err) {
		m.ReadDenied.Store(true)
	}
	return cluster.Denied(fe.Err, what)
}

// askForEnds looks up the ends of partitions in the background, one request at a time.
func (m *Membership) askForEnds(ids []stream.Partition) {
	if len(ids) == 0 || !m.askingForEnds.CompareAndSwap(false, true) {
		return
	}
	m.spawn(func() {
		ctx, cancel := context.WithTimeout(m.ctx, m.Timing.Request())
		defer cancel()
		ends, err := m.Cluster.Ends(ctx, ids, cluster.EndsAge(m.Plan.Spec.Idle), m.clock)
		if err != nil && m.ctx.Err() == nil && time.Since(m.endsWarnedAt) > cluster.WarnEvery {
			m.endsWarnedAt = time.Now()
			m.Log.Warn("brokers do not say where partitions end; asking again", "error", err)
		}
		m.endAnswers <- ends
	})
}
