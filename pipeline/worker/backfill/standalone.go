package backfill

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file connects the engine to Kafka for a revision run, in which a live worker computes windows of one shard again
// after late records. A shard is the set of partitions that are aggregated together.
//
// The engine usually talks to a membership of a consumer group. A revision run has none, because a group for each shard
// would take seconds to join, and would be left behind in the cluster. The run reads the offsets that its scan of the
// source has found, and commits no offsets. It writes only to the updates topic, which gets every version of a result.

// standaloneClient takes the place of a membership in a revision run. It implements engine.Client. A dry run
// uses only its Poll, and gives it no producer.
type standaloneClient struct {
	job      *Job
	ctx      context.Context
	clock    cluster.Clock
	serde    *records.Serde
	decoder  *records.Decoder
	consumer *cluster.Consumer
	producer *kgo.Client // it has taken over the transactional id of the shard
	outcome  *Revised    // the caller's, which gets the number of written results and the refused windows

	positions []checkpoint.Position     // where each partition of the shard is read, sorted by topic and partition
	assigned  bool                      // the engine has been told of these partitions
	unread    cluster.Ranges            // the offsets that are still to be fetched; a finished partition is removed
	resumed   map[stream.Partition]bool // the partitions in unread of which the engine wants records now
	pending   [][]*kgo.Record           // the fetched records that wait for a poll, in batches of one partition each
	buffer    records.Buffer            // the memory of the decoded batch, which the next poll uses again
	out       records.Outgoing          // the memory of the encoded results, which the next write uses again
}

// newStandaloneClient returns a client that reads the records which the job's scan has found. Unless there is an error,
// the caller has to close its consumer.
func (j *Job) newStandaloneClient(
	ctx context.Context,
	serde *records.Serde,
	producer *kgo.Client,
	outcome *Revised,
) (*standaloneClient, error) {
	c := &standaloneClient{
		job:      j,
		ctx:      ctx,
		clock:    cluster.NewClock(),
		serde:    serde,
		decoder:  serde.NewDecoder(),
		producer: producer,
		outcome:  outcome,
		unread:   cluster.Ranges{},
		resumed:  map[stream.Partition]bool{},
	}
	c.positions = j.Positions(slices.SortedFunc(maps.Keys(j.layout.partitions), stream.Partition.Compare))
	for _, pos := range c.positions {
		if pos.Offset < pos.Stop { // These are equal if the partition has no record of the windows.
			// First is before Offset if deduplication has to see earlier records.
			c.unread[pos.Partition] = checkpoint.Range{From: pos.First(), To: pos.Stop}
		}
	}
	c.buffer.Reserve(RecordsPerBatch)

	var err error
	c.consumer, err = j.task.Cluster.Consume(c.unread)
	return c, err
}

// Poll implements engine.Client. The first call assigns all partitions of the shard. Each call returns the records of
// at most one pending batch.
func (c *standaloneClient) Poll(request engine.Request) (engine.Fetch, error) {
	fetch := engine.Fetch{Letters: cluster.LetterLimit()}
	if !c.assigned {
		c.assigned = true
		fetch.Events = c.assignment()
	}
	c.pauseAndResume(request)

	// Without a resumed partition, a fetch could wait for ever.
	var err error
	if len(c.pending) == 0 && len(c.resumed) > 0 {
		err = c.fetch()
	}
	if err == nil && len(c.pending) > 0 {
		batch := c.pending[0]
		c.pending = c.pending[1:]
		c.buffer.Reset()
		err = c.decoder.Decode(c.ctx, partitionOf(batch[0]), batch, &c.buffer)
		fetch.Batches = c.buffer.Batches
	}
	fetch.Now = c.clock.Now()
	return fetch, cmp.Or(c.ctx.Err(), err)
}

// assignment returns the events with which a consumer group would give the engine all partitions of the shard.
func (c *standaloneClient) assignment() []engine.Event {
	synced := engine.Synced{Counts: map[string]int32{}}
	for _, pos := range c.positions {
		synced.Owned = append(synced.Owned, pos.Partition)
		// Counts has the number of partitions of each topic. The positions are sorted, so the highest id comes last.
		synced.Counts[pos.Topic] = pos.ID + 1
	}
	return []engine.Event{synced, engine.Assigned{Positions: c.positions}}
}

// pauseAndResume pauses and resumes the partitions that the engine names, so that none runs far ahead of the others. A
// partition that has been read to the end of its range is not resumed.
func (c *standaloneClient) pauseAndResume(request engine.Request) {
	var unfinished []stream.Partition
	for _, id := range request.Resume {
		if _, ok := c.unread[id]; ok {
			c.resumed[id] = true
			unfinished = append(unfinished, id)
		}
	}
	if len(unfinished) > 0 {
		c.consumer.ResumeFetchPartitions(cluster.ByTopic(unfinished))
	}
	c.pause(request.Pause)
}

func (c *standaloneClient) pause(ids []stream.Partition) {
	for _, id := range ids {
		delete(c.resumed, id)
	}
	if len(ids) > 0 {
		c.consumer.PauseFetchPartitions(cluster.ByTopic(ids))
	}
}

// fetch waits for records, and adds them to c.pending. It returns the first error of any partition.
func (c *standaloneClient) fetch() error {
	fetches := c.consumer.PollFetches(c.ctx)
	failed := fetches.Errors()
	if len(failed) > 0 {
		// Denied wraps any error of a broker, and marks a refusal as one that a retry cannot cure.
		return cluster.Denied(failed[0].Err, "read topic "+failed[0].Topic)
	}
	var firstErr error
	var finished []stream.Partition
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		id := stream.Partition{Topic: p.Topic, ID: p.Partition}
		isFinished, err := c.enqueue(id, p.Records)
		firstErr = cmp.Or(firstErr, err)
		if isFinished {
			finished = append(finished, id)
		}
	})
	c.pause(finished) // One call is much cheaper than many, because each copies all partitions that are paused.
	return firstErr
}

// enqueue adds the fetched records of a partition to c.pending, and reports whether they complete its range.
// The last records may lie beyond the range, and the engine drops those. It returns an error if
// compaction has removed records among the fetched ones.
func (c *standaloneClient) enqueue(id stream.Partition, fetched []*kgo.Record) (isFinished bool, err error) {
	remaining, isUnfinished := c.unread[id]
	if !isUnfinished || len(fetched) == 0 {
		return false, nil
	}
	err = c.job.task.Cluster.CheckGaps(c.ctx, id, remaining.From, fetched)
	c.pending = slices.AppendSeq(c.pending, slices.Chunk(fetched, RecordsPerBatch))

	remaining.From = fetched[len(fetched)-1].Offset + 1
	if remaining.From < remaining.To {
		c.unread[id] = remaining
		return false, err
	}
	delete(c.unread, id)
	return true, err
}

// Commit implements engine.Client. It writes commit.Updates, the revised results, and ignores the rest of the commit.
// It returns true if each result was either written or refused for good. Any other error ends the run. The next run
// takes over the transactional id, which aborts a transaction that is left open.
//
// A limit of the topic may refuse some results for good, as message.timestamp.before.max.ms does with those of old
// windows. That must not hold up the others, so each window then gets a transaction of its own.
func (c *standaloneClient) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.Updates) == 0 {
		return true, nil
	}
	err := c.write(commit.Updates)
	isRefusedByLimit := retry.Unfit.Has(err)
	if isRefusedByLimit {
		err = c.writeEachWindow(commit.Updates)
	}
	return err == nil, err
}

// writeEachWindow writes revised results in one transaction for each window. It notes in c.outcome the windows that a
// limit of the topic refuses, and stops at any other error.
func (c *standaloneClient) writeEachWindow(results []stream.Result) error {
	for len(results) > 0 {
		window := leadingWindow(results)
		results = results[len(window):]

		err := c.write(window)
		isRefusedByLimit := retry.Unfit.Has(err)
		if isRefusedByLimit {
			c.outcome.Refused = c.outcome.Refused.With(engine.Gap{From: window[0].Start, To: window[0].End})
			c.outcome.Refusal = err
		} else if err != nil {
			return err
		}
	}
	return nil
}

// write commits revised results in one transaction. Each gets the header that says what it was computed from.
// That is a hash of the spec and the number of records, from which a later run can tell whether the result is still
// current (provenance.go). results must not be empty.
func (c *standaloneClient) write(results []stream.Result) error {
	if err := c.serde.Encode(c.ctx, results, &c.out); err != nil {
		return err
	}
	for i, record := range c.out.All { // There is one record for each result, in the same order.
		record.Headers = c.job.Mark(record.Headers, &results[i])
	}
	if err := c.producer.BeginTransaction(); err != nil {
		return err
	}
	if err := c.produce(c.out.All); err != nil {
		c.abort()
		// Denied turns a missing permission into a Stop. It keeps err as the cause, so callers can recognize a limit.
		return cluster.Denied(err, "write to topic "+results[0].Sink)
	}
	if err := c.producer.EndTransaction(c.ctx, kgo.TryCommit); err != nil {
		return err
	}
	c.outcome.Results += int64(len(results))
	return nil
}

// produce writes records in portions that each fit into one request, and waits until brokers have answered. A limit in
// the client would do that too, but would refuse a single record that is larger, which the topic may accept.
func (c *standaloneClient) produce(all []*kgo.Record) error {
	for len(all) > 0 {
		portion := cluster.InOneRequest(all)
		if err := c.producer.ProduceSync(c.ctx, all[:portion]...).FirstErr(); err != nil {
			return err
		}
		all = all[portion:]
	}
	return nil
}

// abortTimeout is how long a revision run tries to abort a transaction.
const abortTimeout = 2 * time.Second

// abort tries to end the open transaction at once, even if the run was cancelled. Until the transaction has ended,
// consumers of the topic get no later record.
func (c *standaloneClient) abort() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), abortTimeout)
	defer cancel()
	// If this fails, the broker aborts the transaction after its own timeout.
	_ = c.producer.EndTransaction(ctx, kgo.TryAbort)
}
