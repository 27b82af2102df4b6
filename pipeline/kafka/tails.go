package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the last records of topics, outside of a session.

// tailLimit limits the wait for the last records: compaction may have removed them.
const tailLimit = 10 * time.Second

// tail holds the last committed records of a topic, a few of each partition.
type tail struct {
	records []*kgo.Record
	err     error
}

// tails reads the last records of several topics. The error of one is not that of the others.
func (r *run) tails(ctx context.Context, topics []string) map[string]*tail {
	const few = 16
	tails := map[string]*tail{}
	for _, topic := range topics {
		tails[topic] = &tail{}
	}
	from, ends, err := r.last(ctx, topics, few)
	var failed map[string]error
	if err == nil {
		failed, err = r.read(ctx, tailLimit, from, ends, func(rec *kgo.Record) {
			tails[rec.Topic].records = append(tails[rec.Topic].records, rec)
		})
	}
	if err != nil && len(topics) > 1 {
		each(topics, func(topic string) { *tails[topic] = *r.tails(ctx, []string{topic})[topic] })
		return tails
	}
	for topic, t := range tails {
		// To try a batch again that is too large would not help. The worker reports it.
		if t.err = failed[topic]; t.err == nil || errors.As(t.err, new(*kgo.ErrDecompressTooLarge)) {
			t.err = err
		}
	}
	return tails
}

// allBad decodes the last records of a topic, and returns the bad ones. It returns none if one record can
// be used, or after an error: the worker meets that again, and reports it.
func (r *run) allBad(ctx context.Context, a *newTopic, last []*kgo.Record) (bad []stream.BadRecord) {
	decoder := r.trialDecoder(func(string) int { return len(a.Partitions) })
	for _, rec := range last {
		b, ok := decodeOne(ctx, decoder, rec)
		if !ok || len(b.Offsets) > 0 {
			return nil
		}
		bad = append(bad, b.Bad...)
	}
	return bad
}

// last returns where the last few records of each partition begin, and where they end.
// It leaves out empty partitions.
func (r *run) last(ctx context.Context, topics []string, few int64) (from map[string]map[int32]kgo.Offset, ends map[stream.Partition]int64, err error) {
	bounds, err := r.bounds(ctx, topics)
	from, ends = lastOf(bounds, few)
	return from, ends, err
}

// bounds returns the bounds of all partitions of the topics.
func (r *run) bounds(ctx context.Context, topics []string) (map[stream.Partition]checkpoint.Bounds, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	ids, err := r.partitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	return logs{ctx, r.admin, newClock()}.Bounds(ids)
}

func lastOf(bounds map[stream.Partition]checkpoint.Bounds, few int64) (from map[string]map[int32]kgo.Offset, ends map[stream.Partition]int64) {
	from, ends = map[string]map[int32]kgo.Offset{}, map[stream.Partition]int64{}
	for id, b := range bounds {
		if b.End.Stable <= b.Start {
			continue
		}
		if from[id.Topic] == nil {
			from[id.Topic] = map[int32]kgo.Offset{}
		}
		from[id.Topic][id.ID] = kgo.NewOffset().At(max(b.Start, b.End.Stable-few))
		ends[id] = b.End.Stable
	}
	return from, ends
}

// read calls use for the committed records of partitions, from their offsets to their
// ends. It stops after limit. It deletes from ends the partitions that were read to
// their end. failed holds the topics that cannot be read; these are deleted from ends
// too.
func (r *run) read(ctx context.Context, limit time.Duration, from map[string]map[int32]kgo.Offset, ends map[stream.Partition]int64, use func(*kgo.Record)) (failed map[string]error, err error) {
	if len(ends) == 0 {
		return nil, nil
	}
	batch, err := newDecompressor()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(r.cfg.Brokers...),
		kgo.ConsumePartitions(from),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.WithDecompressor(batch), kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(fetchBytes),
	}, r.cfg.Options...)...)
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	defer client.Close()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	failed = map[string]error{}
	for len(ends) > 0 {
		fetches := client.PollFetches(limited)
		batch.polled()
		if limited.Err() != nil {
			return failed, ctx.Err()
		}
		for _, fe := range fetches.Errors() {
			switch {
			case errors.Is(fe.Err, errEnough):
			case from[fe.Topic] == nil:
				return failed, r.denied(fe.Err, "read the last records")
			default:
				failed[fe.Topic] = r.denied(fe.Err, "read topic "+fe.Topic)
				maps.DeleteFunc(ends, func(id stream.Partition, _ int64) bool { return id.Topic == fe.Topic })
			}
		}
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			id := stream.Partition{Topic: f.Topic, ID: f.Partition}
			end, ok := ends[id]
			for _, rec := range f.Records {
				if ok && rec.Offset < end && !rec.Attrs.IsControl() {
					use(rec)
				}
			}
			if n := len(f.Records); ok && n > 0 && f.Records[n-1].Offset+1 >= end {
				delete(ends, id)
				client.PauseFetchPartitions(byTopic([]stream.Partition{id}))
			}
		})
	}
	return failed, nil
}
