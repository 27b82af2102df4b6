package member

import (
	"context"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads ahead of the worker. While the worker applies one chunk, the next is
// decoded, and kgo fetches what comes after. Each reader is a client that only fetches,
// and a goroutine that polls it and decodes. The group's own client keeps its
// partitions paused (assign.go). The worker gets the chunks of a partition in their
// order.

// How long a broker holds a fetch that finds no records. A partition that is resumed waits
// for the fetch that is under way. Under --until-end the other partitions may be at their
// end, so that no record ends that fetch early.
const (
	fetchWait      = 2 * time.Second
	shortFetchWait = 100 * time.Millisecond
)

// reader fetches and decodes some of a membership's partitions.
type reader struct {
	*Membership
	client     *cluster.Consumer
	fetchSize  fetchSize
	decoder    *records.Decoder
	partitions int // of assignments; used only by the worker's goroutine

	mu         sync.Mutex
	changes    []change           // of what is read, oldest first
	cancelPoll context.CancelFunc // cancels the poll that waits
	hasChanges chan struct{}      // signals that there are changes

	cursors  map[stream.Partition]*cursor // by partition; used only by the reader's goroutine
	polledAt int64                        // when the last poll ended, ns; used only by that goroutine too
}

// change is a change of what a reader reads.
type change struct {
	kind             changeKind
	id               stream.Partition
	assignmentNumber int64 // the number of the assignment, for beginReading
	offset           int64 // the offset to begin at, for beginReading
}

type changeKind int

const (
	beginReading changeKind = iota
	endReading
	pauseReading
	resumeReading
	readAgain
)

// newReader starts a reader that has nothing to read yet.
func (m *Membership) newReader() *reader {
	r := &reader{Membership: m, decoder: m.Serde.NewDecoder(), cursors: map[stream.Partition]*cursor{}, hasChanges: make(chan struct{}, 1)}
	if m.readers = append(m.readers, r); len(m.readers) > usualReaders {
		m.chunkPool.grow(chunksPerReader)
	}
	m.spawn(r.run)
	return r
}

// connect makes the client, which reads from offsets.
func (r *reader) connect(offsets map[string]map[int32]kgo.Offset) (err error) {
	wait := fetchWait
	if r.UntilEnd || r.Plan.Spec.Window.Spans != nil { // each span has partitions resumed
		wait = shortFetchWait
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(r.Brokers...),
		kgo.ConsumePartitions(offsets),
		kgo.WithPools(&r.recordPool),
		kgo.FetchMaxWait(wait),
		kgo.FetchMaxPartitionBytes(largestFetch()),
		kgo.FetchMaxBytes(largestFetch()),
		kgo.MetadataMinAge(r.Timing.MetadataMin),
	}
	if opts = append(opts, r.Options...); !r.UntilEnd {
		opts = append(opts, r.pacer.options(r.tx.Client())...)
	}
	r.polledAt = r.clock.Now()
	if r.client, err = cluster.NewConsumer(opts...); err != nil {
		return err
	}
	r.fetchSize = fetchSizeOf(r.client.Client)
	return nil
}

// run polls until the membership ends.
func (r *reader) run() {
	select {
	case <-r.hasChanges: // the first partitions to read
	case <-r.ctx.Done():
		return
	}
	for {
		ctx, cancel, err := r.prepareNextPoll()
		if err == nil {
			of := r.poll(ctx)
			cancel()
			err = r.dispatch(of)
		}
		if err != nil {
			r.queue.fail(err)
			return
		}
	}
}

// poll returns what the client has fetched, and the time at which brokers answered, or
// an earlier one. If the poll had to wait, they answered now, unless the process was
// frozen meanwhile. Otherwise the answer came at some time after the previous poll,
// while the worker was busy.
func (r *reader) poll(ctx context.Context) *pollResult {
	r.client.UpdateFetchMaxBytes(r.fetchSize.next(r.smallResults.Load()))
	waits := r.client.BufferedFetchRecords() == 0
	of := &pollResult{answeredAt: r.polledAt, fetches: r.client.PollFetches(ctx)}
	now := time.Now()
	if r.polledAt = r.clock.At(now); waits {
		of.answeredAt = max(of.answeredAt, r.clock.At(r.Pauses.earliestAnswer(now)))
	}
	return of
}

// send hands changes to the reader, and ends the poll that waits.
func (r *reader) send(changes ...change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.changes = append(r.changes, changes...); r.cancelPoll != nil {
		r.cancelPoll()
	}
	select {
	case r.hasChanges <- struct{}{}:
	default:
	}
}

// prepareNextPoll applies the changes between two polls, so that what is polled belongs to the
// reader's current assignments. It returns the context of the next poll.
func (r *reader) prepareNextPoll() (context.Context, context.CancelFunc, error) {
	for {
		r.mu.Lock()
		changes := r.changes
		r.changes = nil
		if len(changes) == 0 {
			ctx, cancel := context.WithCancel(r.ctx)
			r.cancelPoll = cancel
			r.mu.Unlock()
			return ctx, cancel, nil
		}
		r.mu.Unlock()
		for len(changes) > 0 {
			n := 1
			for n < len(changes) && changes[n].kind == changes[0].kind {
				n++
			}
			if err := r.applyChanges(changes[:n]); err != nil {
				return nil, nil, err
			}
			changes = changes[n:]
		}
	}
}

// applyChanges applies changes of one kind.
func (r *reader) applyChanges(changes []change) error {
	var ids []stream.Partition
	if changes[0].kind == beginReading {
		r.awaitMetadata()
	}
	offsets := map[string]map[int32]kgo.Offset{}
	for _, c := range changes {
		ids = append(ids, c.id)
		switch c.kind {
		case beginReading:
			r.cursors[c.id] = &cursor{assignmentNumber: c.assignmentNumber, nextOffset: c.offset}
			if offsets[c.id.Topic] == nil {
				offsets[c.id.Topic] = map[int32]kgo.Offset{}
			}
			offsets[c.id.Topic][c.id.ID] = kgo.NewOffset().At(c.offset)
		case endReading:
			delete(r.cursors, c.id)
		}
	}
	switch changes[0].kind {
	case beginReading:
		if r.client == nil {
			return r.connect(offsets)
		}
		r.client.AddConsumePartitions(offsets)
	case endReading:
		r.client.RemoveConsumePartitions(cluster.ByTopic(ids))
		r.client.ResumeFetchPartitions(cluster.ByTopic(ids)) // a later assignment begins unpaused
	case readAgain:
		r.seek(changes, ids)
	case pauseReading:
		r.client.PauseFetchPartitions(cluster.ByTopic(ids))
	case resumeReading:
		r.client.ResumeFetchPartitions(cluster.ByTopic(ids))
	}
	return nil
}

// metadataWaitLimit limits awaitMetadata.
const metadataWaitLimit = time.Second

// awaitMetadata waits until the client knows the partitions that it reads. If the
// client were told of new partitions while it still learns about others, it would look
// the new ones up. That takes seconds, and if an offset is gone, the client would begin
// elsewhere.
func (r *reader) awaitMetadata() {
	ctx, cancel := context.WithTimeout(r.ctx, metadataWaitLimit)
	defer cancel()
	for id := range r.cursors {
		for ctx.Err() == nil && !r.knows(id) {
			_ = cluster.Pause(ctx, 2*time.Millisecond)
		}
	}
}

func (r *reader) knows(id stream.Partition) bool {
	leader, _, err := r.client.PartitionLeader(id.Topic, id.ID)
	return leader >= 0 || err != nil
}

// dispatch decodes what was polled and hands it over in chunks. An error ends the membership.
func (r *reader) dispatch(of *pollResult) error {
	err := r.reportErrors(of.fetches)
	var p *chunk
	left := of.fetches.NumRecords()
	of.references.Add(1) // until all are dispatched
	of.fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		id := stream.Partition{Topic: f.Topic, ID: f.Partition}
		l := r.cursors[id]
		if l == nil || len(f.Records) == 0 || err != nil {
			return
		}
		if wrong := r.advance(id, l, f.FetchPartition); wrong != nil {
			err = r.failPartition(id, l, wrong)
			delete(r.cursors, id)
			return
		}
		r.showRecent(l, f)
		r.pacer.polled(f.FetchPartition)
		r.Watch.Fetched(id, status.Log{Start: f.LogStartOffset, End: f.LastStableOffset})
		end := stream.End{Stable: f.LastStableOffset, High: f.HighWatermark, Asked: of.answeredAt}
		for unread := f.Records; err == nil && len(unread) > 0; {
			if p == nil {
				if p, err = r.takeChunk(of, left); err != nil {
					return
				}
			}
			n := min(len(unread), p.Room())
			p.assignmentNumbers = append(p.assignmentNumbers, l.assignmentNumber)
			err = r.decoder.Decode(r.ctx, id, unread[:n], &p.Buffer)
			p.Batches[len(p.Batches)-1].End = end
			unread, left = unread[n:], left-n
			if p.Room() == 0 && err == nil {
				p, err = nil, r.handOver(p)
			}
		}
	})
	if p != nil && err == nil {
		err = r.handOver(p)
	}
	r.recordPool.release(of)
	return err
}

// reportErrors hands over the errors of partitions that are read. It returns an error that
// concerns all of them.
func (r *reader) reportErrors(fetches kgo.Fetches) error {
	for _, fe := range fetches.Errors() {
		err := r.fetchError(fe)
		if err == nil || fe.Topic == "" {
			if err != nil {
				return err
			}
			continue
		}
		for id, l := range r.cursors {
			if id.Topic == fe.Topic && (id.ID == fe.Partition || fe.Partition < 0) {
				if err := r.failPartition(id, l, err); err != nil {
					return err
				}
				break
			}
		}
	}
	return nil
}

// failPartition hands over the error of a partition. The worker ignores it if the partition was
// lost meanwhile.
func (r *reader) failPartition(id stream.Partition, l *cursor, err error) error {
	p := r.chunkPool.take(r.ctx)
	if p == nil {
		return r.ctx.Err()
	}
	r.releaseChunk(p)
	p.failure = &partitionFailure{id, l.assignmentNumber, err}
	return r.handOver(p)
}

// handOver gives a chunk to the worker.
func (r *reader) handOver(p *chunk) error {
	select {
	case r.decoded <- p:
		return nil
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
}

// takeChunk waits for a chunk that the worker no longer uses.
func (r *reader) takeChunk(of *pollResult, rows int) (*chunk, error) {
	p := r.chunkPool.take(r.ctx)
	if p == nil {
		return nil, r.ctx.Err()
	}
	r.releaseChunk(p)
	p.Reserve(rows)
	p.poll = of
	of.references.Add(1)
	return p, nil
}

// releaseChunk frees what a chunk holds of a poll.
func (m *Membership) releaseChunk(p *chunk) {
	if p.poll != nil {
		m.recordPool.release(p.poll)
	}
	p.reset()
}

// firstFetchError returns the first error of a poll that ends the membership.
func (m *Membership) firstFetchError(fetches kgo.Fetches) error {
	for _, fe := range fetches.Errors() {
		if err := m.fetchError(fe); err != nil {
			return err
		}
	}
	return nil
}

// watchGroupClient polls the group's client. That client reads nothing, so it returns only
// errors.
func (m *Membership) watchGroupClient() {
	for m.ctx.Err() == nil {
		if err := m.firstFetchError(m.tx.PollFetches(m.ctx)); err != nil {
			m.queue.fail(err)
			return
		}
	}
}
