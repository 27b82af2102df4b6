package member

import (
	"cmp"
	"context"
	"errors"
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
	pollPaced  = fetchEvery + 20*time.Millisecond
	pollWait   = 50 * time.Millisecond
	pollMost   = 250 * time.Millisecond
	emptyPolls = 10
)

// Poll implements engine.Client. It returns what was polled and decoded ahead.
func (s *Session) Poll(req engine.Request) (engine.Fetch, error) {
	s.resume(req.Resume)
	s.readAgain(req.Again)
	for _, id := range req.Pause {
		if l, ok := s.assignments[id]; ok {
			l.reader.tell(change{kind: pauseReading, id: id})
		}
	}
	s.ask(req.Ends)
	s.upload(req.Save)
	if s.applied != nil {
		s.chunkPool.put(s.applied)
		s.applied = nil
	}
	f := engine.Fetch{Ends: s.await()}
	var err error
	f.Events, f.Generation, err = s.queue.take()
	for _, e := range f.Events {
		s.Watch.Follow(e)
		s.follow(e)
	}
	f.Spans = s.spans.take(f.Events, req.Decided)
	if s.applied != nil {
		f.Batches = s.stillAssigned(s.applied)
		if wrong := s.applied.failure; wrong != nil && s.assignments[wrong.id].number == wrong.number {
			err = cmp.Or(err, wrong.err)
		}
	}
	f.State, f.Saves, f.Saved = s.followState(), s.Backfill == nil, s.uploads.take()
	f.Now, f.Busy, f.Most = s.clock.Now(), s.lastTransaction.busy() || s.throttle.paused(), s.throttle.limit()
	return f, cmp.Or(s.ctx.Err(), err)
}

// await waits for a chunk, which it takes, for the ends of partitions, or for events.
func (s *Session) await() map[stream.Partition]stream.End {
	wait := pollWait
	switch {
	case s.empty > emptyPolls:
		wait = pollMost
	case s.empty == 0 && !s.UntilEnd && s.pacer.paces():
		wait = pollPaced
	}
	if s.empty++; s.empty == emptyPolls {
		s.caughtUp()
	}
	s.timer.Reset(wait)
	select {
	case s.applied = <-s.decoded:
		s.empty = 0
	case ends := <-s.ends:
		s.asking.Store(false)
		return ends
	case <-s.news:
	case <-s.timer.C:
	case <-s.ctx.Done():
	}
	return nil
}

// caughtUp frees what only a backlog needs. Chunks would otherwise keep the polls that
// they came from until they are used again.
func (s *Session) caughtUp() {
	s.chunkPool.each(s.release)
	for id, at := range s.startOffsets {
		s.startOffsets[id] = startOffset{offset: at.offset}
	}
}

// fetchError returns nil for an error that a later poll resolves by itself. Any other
// error ends the session, since kgo reports only once that it drops a partition.
func (s *Session) fetchError(fe kgo.FetchError) error {
	switch {
	case fe.Topic == "" && (fe.Err == context.DeadlineExceeded || fe.Err == context.Canceled) && s.ctx.Err() == nil: //nolint:errorlint // kgo's own word for a poll that was cut short, and no error that wraps it
		return nil
	case s.ctx.Err() != nil:
		return s.ctx.Err()
	case errors.Is(fe.Err, cluster.ErrEnough):
		return nil
	case retry.Session.Has(fe.Err):
		return cluster.StopFor(fe.Err, "the brokers refuse a session timeout of %v: set --session-timeout between their group.min.session.timeout.ms "+
			"and group.max.session.timeout.ms, which are 6s and 30m by default", s.Timing.Session)
	case retry.Gone.Has(fe.Err):
		if err := s.Owner.CheckDeleted(s.ctx, 0); err != nil {
			return err
		}
		return cluster.StopFor(fe.Err, "topic %s, partition %d: the records to be read next are gone from the broker (%v): retention removed them, or the log was truncated; "+
			"start once with --accept-offsets to continue with the next whole window, and raise the topic's retention", fe.Topic, fe.Partition, fe.Err)
	}
	if large, ok := errors.AsType[*kgo.ErrDecompressTooLarge](fe.Err); ok {
		return stream.Stopf("topic %s, partition %d, offset %d: a batch of records is larger than %d MiB once it is decompressed, and is not read; "+
			"set the offset of the group to %d, and start once with --accept-offsets, to continue behind it", fe.Topic, fe.Partition, large.Offset, cluster.MaxBatch>>20, large.NextOffset)
	}
	what := "work in group " + s.Group
	if fe.Topic != "" {
		what = fmt.Sprintf("fetch topic %s, partition %d", fe.Topic, fe.Partition)
	}
	if retry.Denied.Has(fe.Err) {
		s.ReadDenied.Store(true)
	}
	return cluster.Denied(fe.Err, what)
}

// ask looks up the ends of partitions in the background, one request at a time.
func (s *Session) ask(ids []stream.Partition) {
	if len(ids) == 0 || !s.asking.CompareAndSwap(false, true) {
		return
	}
	s.wg.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, s.Timing.Request())
		defer cancel()
		ends, err := s.Cluster.Ends(ctx, ids, cluster.EndsAge(s.Plan.Spec.Idle), s.clock)
		if err != nil && s.ctx.Err() == nil && time.Since(s.warned) > cluster.WarnEvery {
			s.warned = time.Now()
			s.Log.Warn("brokers do not say where partitions end; asking again", "error", err)
		}
		s.ends <- ends
	})
}
