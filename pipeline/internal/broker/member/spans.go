package member

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file brings the worker the spans that another topic declares. Each assignment reads that topic anew,
// from where its shards need it to its end, before any of their records. That reader then takes the place of
// the one before it.

// spanFeed carries spans from the goroutines that read them to the worker's.
type spanFeed struct {
	mu               sync.Mutex
	committedThrough int64           // the worker needs the spans that end after it
	running          bool            // decided is set
	waiting          []*spanFollower // one for each assignment that the worker has not taken yet
	current          *spanFollower
}

// spanFollower is a reader of spans, and what it has read since the last poll.
type spanFollower struct {
	endsAfter int64
	ledger    *spans.Ledger
	stop      context.CancelFunc
	news      spans.News
}

// readSpans reads the spans of positions that are being assigned, and completes the positions.
func (m *Membership) readSpans(ctx context.Context, positions []checkpoint.Position) error {
	plan := planner.Open(m.Plan)
	if plan.Spans == nil {
		return nil
	}
	after := m.spans.neededAfter(checkpoint.SpansAfter(positions))
	reader, ledger, err := m.Cluster.ReadSpans(ctx, plan.Spans, m.Serde, after, m.clock)
	if err != nil {
		return err
	}
	if reader.Trimmed && checkpoint.LostSpans(positions, ledger, after) {
		m.Log.Warn("retention has removed the last written span from its topic: later spans that it has removed get no result, and their records count as outside every span",
			"topic", plan.Spans.Topic, "closed_through", cluster.Moment(after))
	}
	if m.Backfill != nil {
		ledger.Complete()
	} else if err := plan.LookBack(positions, ledger, m.Origin, m.Cluster.Logs(ctx, m.clock).Decoding(m.Schemas.Trial)); err != nil {
		reader.Close()
		return err
	}
	f := &spanFollower{endsAfter: after, ledger: ledger}
	ctx, f.stop = context.WithCancel(m.ctx)
	m.spans.mu.Lock()
	m.spans.waiting = append(m.spans.waiting, f)
	m.spans.mu.Unlock()
	go func() { _ = m.guarded(func() { m.followSpans(ctx, reader, f) }) }() // not by spawn, since Close may be waiting already
	return nil
}

// neededAfter returns the time after which the spans of all shards end, with new ones that are committed through closed.
func (d *spanFeed) neededAfter(closed int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running {
		closed = min(closed, d.committedThrough)
	}
	for _, f := range d.waiting {
		closed = min(closed, f.endsAfter)
	}
	return closed
}

// followSpans reads on. Under --until-end, later spans are for the next run.
func (m *Membership) followSpans(ctx context.Context, reader *cluster.SpanReader, f *spanFollower) {
	defer reader.Close()
	for !m.UntilEnd {
		news, err := reader.Next(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			m.queue.fail(err)
			return
		}
		m.spans.mu.Lock()
		if f.news.Declared = append(f.news.Declared, news.Declared...); f.news.Mark == 0 {
			f.news.Mark = news.Mark // a second one was not asked for after all records before the first
		}
		m.spans.mu.Unlock()
		m.wakeWorker()
	}
}

// take returns the news of a poll with these events. decided is the worker's, before the events.
func (d *spanFeed) take(events []engine.Event, decided int64) (news spans.News) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var ledger *spans.Ledger
	for _, e := range events {
		if _, assigned := e.(engine.Assigned); !assigned || len(d.waiting) == 0 {
			continue
		}
		if d.current != nil {
			d.current.stop()
		}
		d.current, d.waiting = d.waiting[0], d.waiting[1:]
		ledger, decided, d.running = d.current.ledger, d.current.endsAfter, true
	}
	if d.current == nil {
		return news
	}
	news, d.current.news, d.current.ledger, d.committedThrough = d.current.news, spans.News{}, nil, decided
	news.Ledger = ledger
	return news
}

// readAgain has partitions read from other offsets. What is on its way has an older number, and is dropped.
func (m *Membership) readAgain(offsets []engine.Offset) {
	changes := map[*reader][]change{}
	for _, o := range offsets {
		if l, ok := m.assignments[o.Partition]; ok {
			m.lastAssignmentNumber++
			m.assignments[o.Partition] = assignment{l.reader, m.lastAssignmentNumber}
			changes[l.reader] = append(changes[l.reader], change{kind: readAgain, id: o.Partition, assignmentNumber: m.lastAssignmentNumber, offset: o.At})
		}
	}
	for r, c := range changes {
		r.send(c...)
	}
}

// seek moves the client back. It drops what it has fetched of these partitions.
func (r *reader) seek(changes []change, ids []stream.Partition) {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, c := range changes {
		r.cursors[c.id] = &cursor{assignmentNumber: c.assignmentNumber, nextOffset: c.offset}
		if offsets[c.id.Topic] == nil {
			offsets[c.id.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[c.id.Topic][c.id.ID] = kgo.EpochOffset{Epoch: -1, Offset: c.offset}
	}
	r.client.SetOffsets(offsets)
	r.client.ResumeFetchPartitions(cluster.ByTopic(ids))
}
