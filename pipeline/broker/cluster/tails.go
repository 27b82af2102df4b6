package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the last records of topics, outside of a membership.

// tailLimit limits the wait for the last records: compaction may have removed them.
const tailLimit = 10 * time.Second

// Tail holds the last committed records of a topic.
type Tail struct {
	Records []*kgo.Record // in the order of offsets within each partition
	Bounds  map[stream.Partition]checkpoint.Bounds
	Err     error
}

// Last returns the records that are among the last few offsets of their partitions.
func (t *Tail) Last(few int64) []*kgo.Record {
	return slices.DeleteFunc(slices.Clone(t.Records), func(r *kgo.Record) bool {
		return r.Offset < t.Bounds[stream.Partition{Topic: r.Topic, ID: r.Partition}].End.Stable-few
	})
}

// TailLeast is how many offsets of each partition a tail spans at least.
const TailLeast = 16

// Tails reads the last records of several topics, with one client: about n of each topic, in equal
// parts from its partitions, or fewer if they are large (sample.go). The error of one topic is not that of the others.
func (c *Client) Tails(ctx context.Context, topics []string, n int64) map[string]*Tail {
	return c.SmallTails(ctx, topics, n, memory.LargestShare)
}

// SmallTails is Tails with the given bytes in place of a larger share of the read budget.
func (c *Client) SmallTails(ctx context.Context, topics []string, n, mostBytes int64) map[string]*Tail {
	tails := map[string]*Tail{}
	for _, topic := range topics {
		tails[topic] = &Tail{Bounds: map[stream.Partition]checkpoint.Bounds{}}
	}
	bounds, err := c.Bounds(ctx, topics)
	for id, b := range bounds {
		tails[id.Topic].Bounds[id] = b
	}
	var found Sampled
	if err == nil {
		few := func(topic string) int64 { return max(TailLeast, ceilDiv(n, int64(len(tails[topic].Bounds)))) }
		found, err = c.Sample(ctx, LastOf(bounds, few), mostBytes)
	}
	if err != nil && len(topics) > 1 && ctx.Err() == nil {
		part := min(mostBytes, memory.ReadBudget.Share()) / int64(len(topics))
		Each(topics, func(topic string) { *tails[topic] = *c.SmallTails(ctx, []string{topic}, n, part)[topic] })
		return tails
	}
	for topic, t := range tails {
		t.Records = found.Records[topic]
		// A sample can do without a batch that cannot be read. The worker reports it.
		if t.Err = found.Failed[topic]; t.Err == nil || canStepOver(t.Err) {
			t.Err = err
		}
	}
	return tails
}

// LastOf returns the last few offsets of each partition. It leaves out empty partitions.
func LastOf(bounds map[stream.Partition]checkpoint.Bounds, few func(topic string) int64) Ranges {
	last := Ranges{}
	for id, b := range bounds {
		if b.End.Stable > b.Start {
			last[id] = checkpoint.Range{From: max(b.Start, b.End.Stable-few(id.Topic)), To: b.End.Stable}
		}
	}
	return last
}

// Bounds returns the bounds of all partitions of the topics, with what compaction has left of them.
func (c *Client) Bounds(ctx context.Context, topics []string) (map[stream.Partition]checkpoint.Bounds, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	ids, err := c.Partitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	return c.Logs(ctx, NewClock()).Stored(ids)
}

// rangeWait is how long a broker may hold a fetch of ranges. Their records exist, so it holds one only if it is for
// partitions that have just been read to their end, and the others should not wait for that.
const rangeWait = 100 * time.Millisecond

// Ranges are offsets to be read, by partition.
type Ranges map[stream.Partition]checkpoint.Range

// starts returns where the ranges begin, in kgo's form.
func (all Ranges) starts() map[string]map[int32]kgo.Offset {
	from := map[string]map[int32]kgo.Offset{}
	for id, r := range all {
		if from[id.Topic] == nil {
			from[id.Topic] = map[int32]kgo.Offset{}
		}
		from[id.Topic][id.ID] = kgo.NewOffset().At(r.From)
	}
	return from
}

// consume returns a consumer that reads from some offsets.
func (c *Client) consume(from map[string]map[int32]kgo.Offset, options ...kgo.Opt) (*Consumer, error) {
	return NewConsumer(slices.Concat([]kgo.Opt{kgo.ConsumePartitions(from)}, options, c.options)...)
}

// Consume returns a consumer that reads from where some ranges begin. It steps over unreadable batches.
func (c *Client) Consume(all Ranges) (*Consumer, error) {
	consumer, err := c.consume(all.starts(), kgo.FetchMaxWait(rangeWait))
	if err == nil {
		consumer.StepOver()
	}
	return consumer, err
}

// Read calls use for the committed records in ranges that are not empty. It stops after limit. It
// deletes from unread the partitions that were read to their end. failed holds the topics that
// cannot be read; these are deleted from unread too. A topic with an unreadable batch is in failed,
// but its other records are read. use may delete a partition to end its reading.
func (c *Client) Read(ctx context.Context, limit time.Duration, unread Ranges, use func(*kgo.Record)) (failed map[string]error, err error) {
	all := map[string]error{}
	failed, err = c.read(ctx, limit, unread, func(r *kgo.Record) {
		if batch := records.StandsFor(r); batch != nil {
			all[r.Topic] = cmp.Or(all[r.Topic], error(batch))
			return
		}
		use(r)
	}, false)
	maps.Copy(all, failed)
	return all, err
}

// ReadWhole is Read, and fails if compaction has removed records of the ranges. It gives use the stand-ins of unreadable batches.
func (c *Client) ReadWhole(ctx context.Context, limit time.Duration, unread Ranges, use func(*kgo.Record)) (failed map[string]error, err error) {
	return c.read(ctx, limit, unread, use, true)
}

// read is ReadWhole, but looks for compaction only if whole is set.
func (c *Client) read(ctx context.Context, limit time.Duration, unread Ranges, use func(*kgo.Record), whole bool) (failed map[string]error, err error) {
	if len(unread) == 0 {
		return nil, nil
	}
	from := unread.starts()
	client, err := c.Consume(unread)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	failed = map[string]error{}
	for len(unread) > 0 && err == nil {
		fetches := client.PollFetches(limited)
		if limited.Err() != nil {
			return failed, ctx.Err()
		}
		for _, fe := range fetches.Errors() {
			if from[fe.Topic] == nil {
				return failed, Denied(fe.Err, "read the last records")
			}
			failed[fe.Topic] = Denied(fe.Err, "read topic "+fe.Topic)
			maps.DeleteFunc(unread, func(id stream.Partition, _ checkpoint.Range) bool { return id.Topic == fe.Topic })
		}
		var done []stream.Partition
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			id := stream.Partition{Topic: f.Topic, ID: f.Partition}
			wanted, ok := unread[id]
			if n := len(f.Records); whole && ok && n > 0 && err == nil {
				err = c.CheckGaps(ctx, id, wanted.From, f.Records)
				unread[id] = checkpoint.Range{From: f.Records[n-1].Offset + 1, To: wanted.To}
			}
			for _, rec := range f.Records {
				if ok && firstOffsetOf(rec) < wanted.To && !rec.Attrs.IsControl() {
					use(rec)
				}
			}
			_, goesOn := unread[id]
			if n := len(f.Records); ok && n > 0 && (f.Records[n-1].Offset+1 >= wanted.To || !goesOn) {
				delete(unread, id)
				done = append(done, id)
			}
		})
		client.PauseFetchPartitions(ByTopic(done)) // each call copies all that are paused
	}
	return failed, err
}
