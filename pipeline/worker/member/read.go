package member

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads ahead of the worker, the one goroutine that aggregates.
//
// A reader is a Kafka client that only fetches, and a goroutine that polls it and decodes the records into chunks. A
// chunk holds up to a few thousand rows as columns, or fewer if they are wide, with one batch for each of its
// partitions. While the worker applies one chunk, the reader decodes the next, and kgo fetches what comes after that.
// Each partition has one reader, so the worker gets its records in order. The client that is the member of the group
// reads nothing (positions.go).
//
// Chunks go round in a circle: a reader takes one from the chunk pool and sends it on the channel decoded, and the
// worker applies it and puts it back. Their number is limited, so a reader waits if it is too far ahead.
//
// Each time a partition is assigned, it gets a new assignment number. Batches and errors carry that number, so that the
// worker can drop those of a partition that it has lost in the meantime (assignment.go).

// How long a broker holds a fetch that finds no records. A partition that is resumed has to wait for the fetch that is
// under way, so the wait is short where that would hurt.
const (
	fetchWait      = 2 * time.Second
	shortFetchWait = 100 * time.Millisecond
)

// reader fetches and decodes some of a membership's partitions.
type reader struct {
	*Membership

	// partitions is how many partitions this reader was given. Only the worker's goroutine uses it.
	partitions int

	// The worker tells the reader what to read through the following fields (readerchanges.go).

	mu         sync.Mutex         // guards changes and cancelPoll
	changes    []change           // those that the reader has not applied yet, oldest first
	cancelPoll context.CancelFunc // ends the reader's latest poll; nil before the first one
	hasChanges chan struct{}      // wakes the reader for its first changes, when it has no poll to be cancelled yet

	chunkTaken chan struct{} // wakes the reader while it waits for the worker (crowd.go)

	// Only the reader's goroutine uses the following fields. Membership.Close closes the client once that has ended.

	client      *cluster.Consumer // nil until the reader begins to read its first partition
	fetchSize   fetchSize
	savesMemory bool // it keeps no buffers for later batches (crowd.go)
	decoder     *records.Decoder
	cursors     map[stream.Partition]*cursor // the next offset and the assignment number of each partition that is read
	polledAt    int64                        // when the last poll ended, in ns on the membership's clock
	lookups     []*lookup                    // includes all lookups of writer schemas that are under way
	// waitedForLookups is how long the decoding of the current poll has waited for writer schemas (schemawait.go).
	waitedForLookups time.Duration
}

// newReader starts a reader that has nothing to read yet. The worker's goroutine calls it.
func (m *Membership) newReader() *reader {
	r := &reader{
		Membership: m,
		decoder:    m.Serde.NewDecoder(),
		cursors:    map[stream.Partition]*cursor{},
		hasChanges: make(chan struct{}, 1),
		chunkTaken: make(chan struct{}, 1),
	}
	m.readers = append(m.readers, r)
	m.readerCount.Add(1)
	m.countFurtherReaders(int64(len(m.readers) - 1))
	if len(m.readers) > usualReaders { // The pool begins with enough chunks for the usual readers only.
		m.chunkPool.grow(chunksPerReader)
	}
	m.spawn(r.run)
	return r
}

// connect makes the reader's client, which begins to read its first partitions at the given offsets.
func (r *reader) connect(offsets map[string]map[int32]kgo.Offset) error {
	// Under --until-end, the other partitions may be at their end, so that no record ends the fetch for which a resumed
	// partition waits. With spans, the windows that another topic declares, partitions are resumed for each span.
	maxWait := fetchWait
	if r.UntilEnd || r.Plan.Spec.Window.Spans != nil {
		maxWait = shortFetchWait
	}
	opts := []kgo.Opt{
		kgo.ConsumePartitions(offsets),
		kgo.WithPools(&r.recordPool), // The memory of fetched records is used again.
		kgo.FetchMaxWait(maxWait),
		kgo.FetchMaxPartitionBytes(largestFetch()),
		kgo.FetchMaxBytes(largestFetch()),
		kgo.MetadataMinAge(r.Timing.MetadataMin),
		r.Cluster.WatchQuota(),
	}
	opts = slices.Concat(r.connectionOptions(), opts, r.Options)
	if !r.UntilEnd { // Only the fetches of a pipeline that follows new records are spaced out.
		opts = append(opts, r.pacer.options(r.tx.Client())...)
	}

	r.polledAt = r.clock.Now() // No answer of brokers can be older than the client.
	var err error
	r.client, err = cluster.NewConsumer(opts...)
	if err != nil {
		return err
	}
	r.client.StepOver() // The worker decides what becomes of a batch that cannot be read.
	r.client.UseBuffers(&r.recordPool.buffers)
	r.fetchSize = fetchSizeOf(r.client)
	return nil
}

// run is the reader's goroutine. It polls and decodes until the membership ends, or until an error ends it. queue.fail
// keeps only the first error, and the worker's next poll returns it.
func (r *reader) run() {
	// There is no client to poll until the worker has sent the first partitions.
	select {
	case <-r.hasChanges:
	case <-r.ctx.Done():
		return
	}
	for {
		// This applies the worker's changes, of which the first makes the client. The next change cancels ctx, and
		// dispatch does not count that as an error.
		ctx, cancel, err := r.prepareNextPoll()
		if err != nil {
			r.queue.fail(err)
			return
		}
		poll := r.poll(ctx)
		cancel()
		// The end of the membership cancels ctx too, and the poll brings the same error as after a change. fetchError
		// tells the two apart by r.ctx, the membership's own context: dispatch returns the error only if that has ended.
		if err := r.dispatch(poll); err != nil {
			r.queue.fail(err)
			return
		}
	}
}

// poll waits until the client has fetched something or ctx ends, and returns what the client has.
//
// It also estimates when brokers gave that answer. The worker concludes from the answer that a partition had no further
// records at that time, so the estimate may be too early, but never too late. If the poll had to wait, brokers have
// answered just now, unless the process was frozen meanwhile. Otherwise the answer came at some time after the previous
// poll, while the reader was decoding or waiting for the worker.
func (r *reader) poll(ctx context.Context) *pollResult {
	r.releaseFreeChunks() // A chunk that is rarely needed would otherwise hold up all memory of an old poll.
	shortOfMemory := r.ShortOfMemory != nil && r.ShortOfMemory() || r.isCrowded()
	r.saveMemory(shortOfMemory)
	if shortOfMemory {
		r.awaitWorker(ctx)
	}
	totalBytes, partitionBytes := r.fetchSize.next(fetchConditions{
		smallResults:  r.smallResults.Load(),
		shortOfMemory: shortOfMemory,
	})
	r.client.LimitFetches(totalBytes, partitionBytes)

	r.client.AwaitTurn(ctx)
	hasToWait := r.client.BufferedFetchRecords() == 0
	fetches := r.client.PollFetches(ctx)
	now := time.Now()

	answeredAt := r.polledAt
	if ctx.Err() == nil { // A poll that was cut short may have left an earlier answer in the client.
		r.polledAt = r.clock.At(now)
	}
	if hasToWait {
		answeredAt = max(answeredAt, r.clock.At(r.Pauses.earliestAnswer(now)))
	}
	return &pollResult{fetches: fetches, claim: r.client.TakeClaim(), answeredAt: answeredAt}
}

// dispatchProgress is how far the decoding of one poll has come. It is passed from partition to partition, because the
// records of several partitions can share a chunk.
type dispatchProgress struct {
	poll      *pollResult
	chunk     *chunk // the chunk that is being filled, or nil if the next records need a new one
	undecoded int    // how many records of the poll are not decoded yet
}

// dispatch decodes what was polled, and hands it to the worker in chunks. An error ends the membership.
func (r *reader) dispatch(poll *pollResult) error {
	err := r.reportErrors(poll.fetches)
	r.waitedForLookups = 0
	progress := dispatchProgress{poll: poll, undecoded: poll.fetches.NumRecords()}
	if progress.undecoded >= manyRecords {
		r.pacer.stir()
	}

	// The memory of the poll's records is reused once nothing refers to the poll. We hold a reference of our own, since
	// the first chunk could come back from the worker and be released before the second one has been taken.
	poll.references.Add(1)
	poll.fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if err == nil {
			err = r.dispatchPartition(f, &progress)
		}
	})
	if progress.chunk != nil && err == nil {
		err = r.handOver(progress.chunk)
	} else if progress.chunk != nil {
		r.releaseChunk(progress.chunk)
	}
	r.recordPool.release(poll)
	return err
}

// dispatchPartition checks and decodes the records that a poll has brought for one partition. If records before them
// are missing, it hands the worker that error instead, and ignores the partition from then on.
func (r *reader) dispatchPartition(f kgo.FetchTopicPartition, progress *dispatchProgress) error {
	id := stream.Partition{Topic: f.Topic, ID: f.Partition}
	cur := r.cursors[id] // It is nil for a partition that is no longer read.
	if cur == nil || cur.withheld || len(f.Records) == 0 {
		return nil
	}
	if gapErr := r.advance(id, cur, f.FetchPartition); gapErr != nil {
		err := r.failPartition(id, cur, gapErr)
		delete(r.cursors, id)
		return err
	}
	r.pacer.polled(f.FetchPartition) // If the partition has a backlog, the next fetches are not held back.
	r.Watch.Fetched(id, status.Log{Start: f.LogStartOffset, End: f.LastStableOffset})
	return r.decodePartition(id, cur, f, progress)
}

// decodePartition decodes the records of a partition into chunks, up to the first one that has to wait for a schema.
// The decoder does not say which record that is, so a batch with such a record is halved until only that one is left.
func (r *reader) decodePartition(id stream.Partition, cur *cursor, f kgo.FetchTopicPartition, progress *dispatchProgress) error {
	// Each batch tells the worker where the partition ended when it was fetched.
	end := stream.End{Stable: f.LastStableOffset, High: f.HighWatermark, Asked: progress.poll.answeredAt}
	batchLimit := len(f.Records)
	for rest := f.Records; len(rest) > 0; {
		if progress.chunk == nil {
			taken, err := r.takeChunk(progress.poll, progress.undecoded)
			if err != nil {
				return err
			}
			progress.chunk = taken
		}
		c := progress.chunk
		n := min(r.decoder.Fitting(rest, &c.Buffer), batchLimit)
		err := r.decodeBatch(id, cur, rest[:n], end, c)
		switch {
		case errors.Is(err, errNoAnswerYet) && n > 1:
			batchLimit = n / 2
		case errors.Is(err, errNoAnswerYet):
			r.withhold(id, cur, rest[0])
			c.withheld = append(c.withheld, engine.Offset{Partition: id, At: rest[0].Offset})
			progress.undecoded -= len(rest)
			rest = nil
		case err != nil:
			return err
		default:
			if n == len(rest) {
				cur.lookup = nil
				// A check warns once if the newest records do not fit the spec. It needs their schemas, which are cached now.
				r.showRecent(cur, f)
			}
			batchLimit = max(batchLimit, 2*n)
			progress.undecoded -= n
			rest = rest[n:]
		}

		if c.Room() == 0 || cur.withheld { // Room does not count the memory of batches that were given up.
			progress.chunk = nil
			if err := r.handOver(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodeBatch adds a batch to a chunk. If it returns errNoAnswerYet, the worker will drop that batch.
func (r *reader) decodeBatch(id stream.Partition, cur *cursor, from []*kgo.Record, end stream.End, c *chunk) error {
	cur.lacksAnswer = false
	err := r.decoder.Decode(cur.ctx, id, from, &c.Buffer)
	if cur.lacksAnswer { // The decoder does not return the error of every lookup.
		c.assignmentNumbers = append(c.assignmentNumbers, noAssignment)
		return errNoAnswerYet
	}
	c.Batches[len(c.Batches)-1].End = end
	c.assignmentNumbers = append(c.assignmentNumbers, cur.assignmentNumber)
	return err
}

// reportErrors deals with the errors in a poll. It returns one that concerns the whole client. The error of a partition
// is handed to the worker instead, because only the worker knows whether it still has that partition.
func (r *reader) reportErrors(fetches kgo.Fetches) error {
	for _, fetchErr := range fetches.Errors() {
		cause := r.fetchError(fetchErr)
		if cause == nil { // The poll was only cut short.
			continue
		}
		if fetchErr.Topic == "" {
			return cause
		}
		// kgo reports the error of a whole topic with a negative partition. Any one of its partitions can carry that.
		ofWholeTopic := fetchErr.Partition < 0
		for id, cur := range r.cursors {
			affected := id.Topic == fetchErr.Topic && (id.ID == fetchErr.Partition || ofWholeTopic)
			if !affected {
				continue
			}
			if isOfUnreadableLog(fetchErr) {
				r.rest(id, cur, fetchErr.Err)
			} else if err := r.failPartition(id, cur, cause); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

// failPartition hands the worker a chunk that says why a partition cannot be read. That ends the membership, unless the
// partition was lost in the meantime. failPartition itself returns an error only if the membership has already ended.
func (r *reader) failPartition(id stream.Partition, cur *cursor, cause error) error {
	c := r.chunkPool.take(r.ctx)
	if c == nil {
		return r.ctx.Err()
	}
	r.releaseChunk(c)
	c.failure = &partitionFailure{id: id, assignmentNumber: cur.assignmentNumber, err: cause}
	return r.handOver(c)
}

// handOver gives a chunk to the worker. The reader must not touch the chunk afterwards.
func (r *reader) handOver(c *chunk) error {
	select {
	case r.decoded <- c:
		return nil
	case <-r.ctx.Done():
		r.releaseChunk(c)
		return r.ctx.Err()
	}
}

// takeChunk waits for a chunk that the worker no longer uses, and prepares it for records of poll. The chunk gets room
// for wantedRecords records, or for as many as a chunk may hold. It returns an error if the membership ends first.
func (r *reader) takeChunk(poll *pollResult, wantedRecords int) (*chunk, error) {
	c := r.chunkPool.take(r.ctx)
	if c == nil {
		return nil, r.ctx.Err()
	}
	r.releaseChunk(c) // The worker usually puts chunks back as they are, so this one may still refer to an earlier poll.
	c.Reserve(wantedRecords)
	c.poll = poll
	poll.references.Add(1)
	return c, nil
}

// releaseFreeChunks is releaseChunk for all free chunks. It releases their polls without the lock of the chunk pool,
// for which the worker would have to wait while the records are cleared.
func (m *Membership) releaseFreeChunks() {
	polls := make([]*pollResult, 0, maxChunks)
	m.chunkPool.each(func(c *chunk) {
		if c.poll != nil {
			polls = append(polls, c.poll)
			c.reset()
		}
	})
	for _, poll := range polls {
		m.recordPool.release(poll)
	}
}

// releaseChunk empties a chunk, and gives up its reference to the poll that it was decoded from. If that was the last
// reference, the memory of the poll's records can be used again.
func (m *Membership) releaseChunk(c *chunk) {
	if c.poll != nil {
		m.recordPool.release(c.poll)
	}
	c.reset()
}
