package backfill

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// standaloneClient takes the place of a membership in a pass: it reads what the scan has found, and commits no offsets. A
// consumer group for each shard would take seconds to join, and stay behind. It implements engine.Client.
type standaloneClient struct {
	job      *Job
	ctx      context.Context
	clock    cluster.Clock
	serde    *records.Serde
	decoder  *records.Decoder
	consumer *cluster.Consumer
	producer *kgo.Client
	outcome  *Revised // takes what is written and what is refused

	positions []checkpoint.Position
	assigned  bool
	unread    cluster.Ranges
	resumed   map[stream.Partition]bool // of unread
	pending   [][]*kgo.Record           // fetched, each of one partition
	buffer    records.Buffer
	out       records.Outgoing
}

func (j *Job) newStandaloneClient(ctx context.Context, serde *records.Serde, producer *kgo.Client, done *Revised) (u *standaloneClient, err error) {
	u = &standaloneClient{
		job: j, ctx: ctx, clock: cluster.NewClock(), serde: serde, decoder: serde.NewDecoder(), producer: producer, outcome: done,
		unread: cluster.Ranges{}, resumed: map[stream.Partition]bool{},
	}
	u.positions = j.Positions(slices.SortedFunc(maps.Keys(j.partitions), stream.Partition.Compare))
	for _, pos := range u.positions {
		if pos.Offset < pos.Stop {
			u.unread[pos.Partition] = checkpoint.Range{From: pos.First(), To: pos.Stop}
		}
	}
	u.buffer.Reserve(recordsPerBatch)
	u.consumer, err = j.Cluster.Consume(u.unread)
	return u, err
}

// Poll implements engine.Client.
func (u *standaloneClient) Poll(r engine.Request) (f engine.Fetch, err error) {
	if !u.assigned {
		u.assigned, f.Events = true, u.assignment()
	}
	if u.pauseAndResume(r); len(u.pending) == 0 && len(u.resumed) > 0 {
		err = u.fetch()
	}
	if err == nil && len(u.pending) > 0 {
		u.buffer.Reset()
		err = u.decoder.Decode(u.ctx, partitionOf(u.pending[0][0]), u.pending[0], &u.buffer)
		u.pending, f.Batches = u.pending[1:], u.buffer.Batches
	}
	f.Now = u.clock.Now()
	return f, cmp.Or(u.ctx.Err(), err)
}

func (u *standaloneClient) assignment() []engine.Event {
	synced := engine.Synced{Counts: map[string]int32{}}
	for _, pos := range u.positions {
		synced.Owned, synced.Counts[pos.Topic] = append(synced.Owned, pos.Partition), pos.ID+1
	}
	return []engine.Event{synced, engine.Assigned{Positions: u.positions}}
}

// pauseAndResume pauses and resumes partitions, so that none runs far ahead of the others.
func (u *standaloneClient) pauseAndResume(r engine.Request) {
	for _, id := range r.Resume {
		if _, ok := u.unread[id]; ok {
			u.resumed[id] = true
			u.consumer.ResumeFetchPartitions(cluster.ByTopic([]stream.Partition{id}))
		}
	}
	u.pause(r.Pause)
}

func (u *standaloneClient) pause(ids []stream.Partition) {
	for _, id := range ids {
		delete(u.resumed, id)
	}
	if len(ids) > 0 {
		u.consumer.PauseFetchPartitions(cluster.ByTopic(ids))
	}
}

// fetch waits for records.
func (u *standaloneClient) fetch() (err error) {
	fetches := u.consumer.PollFetches(u.ctx)
	if failed := fetches.Errors(); len(failed) > 0 {
		return cluster.Denied(failed[0].Err, "read topic "+failed[0].Topic)
	}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		err = cmp.Or(err, u.enqueue(stream.Partition{Topic: p.Topic, ID: p.Partition}, p.Records))
	})
	return err
}

// enqueue queues the records of a partition. The engine drops those beyond its range.
func (u *standaloneClient) enqueue(id stream.Partition, fetched []*kgo.Record) error {
	left, ok := u.unread[id]
	if !ok || len(fetched) == 0 {
		return nil
	}
	err := u.job.Cluster.CheckGaps(u.ctx, id, left.From, fetched)
	u.pending, left.From = slices.AppendSeq(u.pending, slices.Chunk(fetched, recordsPerBatch)), fetched[len(fetched)-1].Offset+1
	if u.unread[id] = left; left.From >= left.To {
		delete(u.unread, id)
		u.pause([]stream.Partition{id})
	}
	return err
}

// Commit implements engine.Client. An error ends the pass. The next one takes over the transactional id, which aborts
// what is left open.
//
// A limit of the topic may refuse some results for good, such as message.timestamp.before.max.ms those of old windows.
// That must not hold up the others, so each window then gets a transaction of its own.
func (u *standaloneClient) Commit(c *engine.Commit) (bool, error) {
	if len(c.Updates) == 0 {
		return true, nil
	}
	err := u.write(c.Updates)
	if !retry.Unfit.Has(err) {
		return err == nil, err
	}
	for rest := c.Updates; len(rest) > 0; {
		window := leadingWindow(rest)
		rest = rest[len(window):]
		switch err := u.write(window); {
		case retry.Unfit.Has(err):
			u.outcome.Refused = u.outcome.Refused.With(engine.Gap{From: window[0].Start, To: window[0].End})
			u.outcome.Refusal = err
		case err != nil:
			return false, err
		}
	}
	return true, nil
}

// write commits revised results in one transaction.
func (u *standaloneClient) write(results []stream.Result) error {
	if err := u.serde.Encode(u.ctx, results, &u.out); err != nil {
		return err
	}
	for i, r := range u.out.All {
		r.Headers = append(r.Headers, u.job.Mark(&results[i]))
	}
	if err := u.producer.BeginTransaction(); err != nil {
		return err
	}
	if err := u.producer.ProduceSync(u.ctx, u.out.All...).FirstErr(); err != nil {
		u.abort()
		return cluster.Denied(err, "write to topic "+results[0].Sink)
	}
	if err := u.producer.EndTransaction(u.ctx, kgo.TryCommit); err != nil {
		return err
	}
	u.outcome.Results += int64(len(results))
	return nil
}

// abort tries to end the transaction at once. Until it has ended, consumers of the topic get no later record.
func (u *standaloneClient) abort() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortTimeout)
	defer cancel()
	_ = u.producer.EndTransaction(ctx, kgo.TryAbort) // else the broker does, after its timeout
}

const abortTimeout = 2 * time.Second
