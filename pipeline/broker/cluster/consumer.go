package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file says how records are read, by workers, checks, backfills, aggrun tail and the page alike.

// FetchBytes limits what one fetch brings, bytes, in all and of each partition. The
// batch that no longer fits is sent in vain, so few partitions at a time are read
// faster than many. A higher limit takes more memory and lets partitions run apart.
const FetchBytes = 21 << 17

// Consumer is a client that reads committed records outside of any group, and bounds what it decompresses.
// It returns control records too: a log that ends in one would otherwise never seem read to its end.
// An offset that is gone is an error.
type Consumer struct {
	*kgo.Client
	batch                      *Decompressor
	meter                      *meter
	totalBytes, partitionBytes int32 // as in LimitFetches
	// polled is the claim of the last poll, unless the caller has taken it over.
	polled    atomic.Pointer[memory.Claim]
	stepsOver bool // see StepOver
}

// NewConsumer returns a consumer. options name the brokers and the partitions, and win over the usual ones.
func NewConsumer(options ...kgo.Opt) (*Consumer, error) {
	batch, err := NewDecompressor()
	if err != nil {
		return nil, err
	}
	meter := &meter{batches: batch, brokers: map[int32]bool{}}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.WithHooks(meter),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.WithDecompressor(batch),
		kgo.RetryBackoffFn(batch.backoff),
		kgo.FetchMaxBytes(FetchBytes),
		kgo.FetchMaxPartitionBytes(FetchBytes),
	}, options...)...)
	if err != nil {
		return nil, fmt.Errorf("cannot create a Kafka client: %w", err)
	}
	c := &Consumer{Client: client, batch: batch, meter: meter}
	c.LimitFetches(client.OptValue(kgo.FetchMaxBytes).(int32), client.OptValue(kgo.FetchMaxPartitionBytes).(int32))
	return c, nil
}

// UseBuffers makes the consumer decompress into a pool from now on, to which the caller returns the batches. nil ends
// that. It does nothing if the options have a hook that sees fetched records, because that may keep their bytes.
func (c *Consumer) UseBuffers(buffers *batchbuffers.Pool) {
	for _, hook := range c.OptValue(kgo.WithHooks).([]kgo.Hook) {
		switch hook.(type) {
		case kgo.HookFetchRecordBuffered, kgo.HookFetchRecordUnbuffered:
			return
		}
	}
	c.batch.buffers.Store(buffers)
}

// PollFetches is that of kgo. It never has ErrEnough, since the next poll brings what was left. A batch
// beyond MaxBatch gives a Stop. That error, like the one of a corrupt batch, comes only after the records before the
// batch have been returned.
func (c *Consumer) PollFetches(ctx context.Context) kgo.Fetches {
	fetches := c.pollInTurn(ctx)
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				id := stream.Partition{Topic: topic.Topic, ID: p.Partition}
				if n := len(p.Records); n > 0 && isTooLarge(p.Err) {
					c.resumeAfter(id, Fetched{Records: p.Records, Next: p.Records[n-1].Offset + 1})
				}
				offset, isUnreadable := unreadableAt(p.Err)
				p.Err = errorOf(*p)
				if c.stepsOver && isUnreadable && p.Err != nil {
					c.stepOver(ctx, id, p, offset)
				}
			}
		}
	}
	return fetches
}

// resumeAfter makes kgo continue a partition after what was fetched. kgo stops fetching at a batch beyond MaxBatch.
func (c *Consumer) resumeAfter(id stream.Partition, fetched Fetched) {
	next := kgo.EpochOffset{Epoch: NoEpoch, Offset: fetched.Next}
	if n := len(fetched.Records); n > 0 {
		next.Epoch = fetched.Records[n-1].LeaderEpoch
	}
	c.SetOffsets(map[string]map[int32]kgo.EpochOffset{id.Topic: {id.ID: next}})
}

// isTooLarge reports whether err is about a batch beyond MaxBatch.
func isTooLarge(err error) bool { return errors.As(err, new(*kgo.ErrDecompressTooLarge)) }
