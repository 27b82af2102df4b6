package member

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// This file brings the worker its spans, which are windows that the records of another topic declare. A ledger is the
// list of the spans that are known. A shard, the set of partitions that are aggregated together, needs the spans that
// end after its committed-through time, since all earlier windows are final. All times are in ns since the epoch.
//
// Each assignment reads the topic of spans again, before any source record of the assigned partitions is read:
//
//  1. kgo's goroutine reads the topic to its end, into a new ledger (readSpans). It starts a follower, a goroutine that
//     goes on reading, and adds it to the waiting ones. Only then is the Assigned event queued.
//  2. The worker takes the event, and with it the oldest waiting follower (spanFeed.take). The new ledger replaces the
//     worker's, and the previous follower is stopped.
//  3. Each later poll takes what the current follower has read since the poll before.
//
// Since the new ledger replaces the old one, it has to serve all shards of the worker, and not only the new ones.

// spanFeed carries spans from the goroutines that read them to the worker's goroutine.
type spanFeed struct {
	mu sync.Mutex // guards all fields, and the ledger and the news of each follower

	// committedThrough is the earliest committed-through time of the worker's shards, as of its last poll. It is valid
	// only if hasCommittedThrough is set, which it is once the worker has taken a follower.
	committedThrough    int64
	hasCommittedThrough bool

	waiting []*spanFollower // one for each Assigned event that the worker has not taken yet, oldest first
	current *spanFollower   // the follower of the last event that it has taken, or nil
}

// spanFollower is what one assignment has read from the topic of spans.
type spanFollower struct {
	endsAfter int64              // it has read the spans that end after this event time
	stop      context.CancelFunc // ends its goroutine
	ledger    *spans.Ledger      // what was read for the assignment; nil once the worker has it
	news      spans.News         // what was read after that, and the worker has not taken yet
}

// readSpans reads the spans for partitions that are being assigned, and starts a follower. It may move their positions
// back, to the records of open spans that their commits did not keep. It does nothing for other kinds of windows.
func (m *Membership) readSpans(ctx context.Context, positions []checkpoint.Position) error {
	plan := m.Plan
	if plan.Spans == nil {
		return nil
	}
	// SpansAfter is the earliest committed-through time of the positions.
	endsAfter := m.spans.neededAfter(checkpoint.SpansAfter(positions))
	spanReader, ledger, err := m.Cluster.ReadSpans(ctx, plan.Spans, m.Serde, endsAfter, m.clock)
	if err != nil {
		return err
	}
	// Trimmed says that reading began where retention or compaction has cut the topic. LostSpans says that the last
	// span that was written is no longer there, so those that were declared next may be gone too.
	if spanReader.Trimmed && checkpoint.LostSpans(positions, ledger, endsAfter) {
		m.Problems.Observe(finding.Problem(finding.RecordsMissing,
			"In topic %s, which declares the windows (window.from), retention has removed the last written span. "+
				"If later spans were removed too, they get no result, and their records count as outside every span.", plan.Spans.Topic).
			Titled("Retention may have removed declared windows").On(plan.Spans.Topic).
			Do("Raise the retention of the topic so that it covers the longest downtime of the pipeline.").
			With("closed_through", cluster.Moment(endsAfter)))
	}

	if m.Backfill != nil {
		ledger.Complete() // A backfill has chosen its positions itself, and waits for no further spans.
	} else {
		// LookBack is what moves the positions. It searches the source topics, and may decode records for their times.
		sourceLogs := m.Cluster.Logs(ctx, m.clock).Decoding(m.Schemas.Trial)
		if err := plan.LookBack(positions, ledger, m.Origin, sourceLogs); err != nil {
			spanReader.Close()
			return err
		}
	}

	// ctx ends with the next rebalance, but the follower has to go on until another one replaces it.
	followCtx, stop := context.WithCancel(m.ctx)
	follower := &spanFollower{endsAfter: endsAfter, stop: stop, ledger: ledger}
	m.spans.mu.Lock()
	m.spans.waiting = append(m.spans.waiting, follower)
	m.spans.mu.Unlock()
	// We cannot use m.spawn here. This is kgo's goroutine, so Close may already be waiting for spawn's WaitGroup, and
	// nothing may be added to that then.
	go func() {
		_ = m.guarded(func() { m.followSpans(followCtx, spanReader, follower) })
	}()
	return nil
}

// neededAfter returns the event time after which a new ledger needs the spans. That is the earliest committed-through
// time of the shards that are being assigned, which is the argument, of those that the worker already has, and of those
// whose events it has not taken yet.
func (f *spanFeed) neededAfter(committedThrough int64) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	earliest := committedThrough
	if f.hasCommittedThrough {
		earliest = min(earliest, f.committedThrough)
	}
	for _, follower := range f.waiting {
		earliest = min(earliest, follower.endsAfter)
	}
	return earliest
}

// followSpans is the goroutine of a follower. It collects further spans for the worker until ctx ends. Under
// --until-end it reads nothing, because later spans are left to the next run.
func (m *Membership) followSpans(ctx context.Context, spanReader *cluster.SpanReader, follower *spanFollower) {
	defer spanReader.Close()
	if m.UntilEnd {
		return
	}
	for {
		news, err := spanReader.Next(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			m.queue.fail(err)
			return
		}
		m.spans.mu.Lock()
		follower.news.Declared = append(follower.news.Declared, news.Declared...)
		// A Mark other than 0 is a clock time, and says that the topic has been read to the end that it had then. The
		// ledger relies on that end having been asked for after all records that came with the previous mark were read.
		// If two marks come before the worker polls, it gets the records of both at once, so we keep only the first mark.
		if follower.news.Mark == 0 {
			follower.news.Mark = news.Mark
		}
		m.spans.mu.Unlock()
		m.wakeWorker()
	}
}

// take returns what is new for a poll that brings these events. The result has a Ledger only if one of them is an
// Assigned event. committedThrough is the earliest committed-through time of the worker's shards before the events.
func (f *spanFeed) take(events []engine.Event, committedThrough int64) spans.News {
	f.mu.Lock()
	defer f.mu.Unlock()
	var newLedger *spans.Ledger
	for _, e := range events {
		_, assigned := e.(engine.Assigned)
		if !assigned || len(f.waiting) == 0 { // No follower waits if the pipeline has another kind of windows.
			continue
		}
		if f.current != nil {
			f.current.stop()
		}
		f.current = f.waiting[0]
		f.waiting = f.waiting[1:]
		newLedger = f.current.ledger
		// The worker's own value does not include the shards of this event yet.
		committedThrough = f.current.endsAfter
		f.hasCommittedThrough = true
	}
	if f.current == nil {
		return spans.News{}
	}

	news := f.current.news
	news.Ledger = newLedger
	f.current.news = spans.News{}
	f.current.ledger = nil
	f.committedThrough = committedThrough
	return news
}
