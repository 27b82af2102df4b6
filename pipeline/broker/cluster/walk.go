package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads logs as the brokers store them, with aborted records and transaction markers. In that view every
// offset has a record unless it was removed, so it answers the questions that lookups by time cannot.

const (
	// walkPatience is how long a walk waits for its next record. The cleaner leaves the last segment alone, so the
	// end of a range is always followed by a record or has one.
	walkPatience = 30 * time.Second

	// Most walks need only the first few records of many partitions, so a fetch takes little of each.
	walkPartitionBytes = 256 << 10
	walkFetchBytes     = 16 << 20
)

// step is a record that a walk has come to.
type step struct {
	offset     int64
	timestamp  int64 // ms; negative if the record has none
	unreadable bool  // it is a batch that cannot be read
	marker     bool  // it ends a transaction
	removed    int64 // how many offsets right before it have lost their records
}

// walk calls visit for the records of each range, in the order of offsets, until visit returns false or the range
// ends. If the last offsets of a range were removed, the last step lies beyond it.
//
// A batch that cannot be read is one step, with its first offset and its largest timestamp.
func (c *Client) walk(ctx context.Context, ranges Ranges, visit func(stream.Partition, step) bool) error {
	left := maps.Clone(ranges)
	for id, r := range left {
		if r.From >= r.To {
			delete(left, id)
		}
	}
	if len(left) == 0 {
		return nil
	}
	consumer, err := NewConsumer(slices.Concat(c.options, []kgo.Opt{
		kgo.ConsumePartitions(left.starts()),
		kgo.FetchIsolationLevel(kgo.ReadUncommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), // what retention takes meanwhile counts as removed
		kgo.FetchMaxPartitionBytes(walkPartitionBytes),
		kgo.FetchMaxBytes(walkFetchBytes),
		kgo.FetchMaxWait(rangeWait),
	})...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	consumer.StepOver()
	for len(left) > 0 {
		fetches, err := pollPatiently(ctx, consumer, left)
		if err != nil {
			return err
		}
		var done []stream.Partition
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			id := stream.Partition{Topic: f.Topic, ID: f.Partition}
			if _, wanted := left[id]; !wanted {
				return
			}
			switch more := left.visit(id, f.Records, visit); {
			case more && f.Err == nil:
				return
			case more:
				err = Denied(f.Err, "read topic "+id.Topic)
			}
			delete(left, id)
			done = append(done, id)
		})
		if err != nil {
			return err
		}
		consumer.PauseFetchPartitions(ByTopic(done))
	}
	return nil
}

// pollPatiently returns the next fetches of a walk, or an error that is not that of one partition.
func pollPatiently(ctx context.Context, consumer *Consumer, left Ranges) (kgo.Fetches, error) {
	limited, cancel := context.WithTimeout(ctx, walkPatience)
	defer cancel()
	fetches := consumer.PollFetches(limited)
	for _, fe := range fetches.Errors() {
		if fe.Topic == "" {
			topics := TopicsOf(slices.Collect(maps.Keys(left)))
			return nil, Denied(fe.Err, "read topic "+topics[0])
		}
	}
	return fetches, nil
}

// visit moves the beginning of a range past some records, and reports whether its walk goes on.
func (all Ranges) visit(id stream.Partition, fetched []*kgo.Record, visit func(stream.Partition, step) bool) bool {
	r := all[id]
	for _, rec := range fetched {
		if rec.Offset < r.From { // the log was truncated, and the consumer has gone back to its start
			continue
		}
		first := max(firstOffsetOf(rec), r.From)
		s := step{offset: first, timestamp: rec.Timestamp.UnixMilli(), marker: rec.Attrs.IsControl(), removed: first - r.From}
		s.unreadable = records.StandsFor(rec) != nil
		r.From = rec.Offset + 1
		if !visit(id, s) || r.From >= r.To {
			return false
		}
	}
	all[id] = r
	return true
}
