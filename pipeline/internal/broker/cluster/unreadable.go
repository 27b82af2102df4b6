package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file steps over the batches that cannot be read. kgo does not say where a damaged batch ends, so we fetch the
// batch once more and read its header. That also keeps a single garbled response from counting as a damaged batch.

// refetchLimit limits the time for that second fetch.
const refetchLimit = 10 * time.Second

// undecodedAt returns the offset of the batch that an error of kgo is about. ok is false if it is about something else.
// Unless the batch is too large, kgo has the offset only in the text of the error.
func undecodedAt(err error) (offset int64, ok bool) {
	if err == nil || errors.Is(err, ErrEnough) {
		return 0, false
	}
	if large, isLarge := errors.AsType[*kgo.ErrDecompressTooLarge](err); isLarge {
		return large.Offset, true
	}
	_, mismatch := fmt.Sscanf(err.Error(), "topic %s partition %d: unable to consume offset %d:", new(string), new(int32), &offset)
	return offset, mismatch == nil
}

// StepOver makes the consumer replace each batch that cannot be read with a stand-in (records.StandsFor), and continue
// after it. The stand-in is the only record of its partition in that poll. Otherwise such a batch is an error.
func (c *Consumer) StepOver() { c.stepsOver = true }

// stepOver gives p a stand-in in place of its error, if the batch at an offset cannot be read at the second attempt either.
func (c *Consumer) stepOver(ctx context.Context, topic string, p *kgo.FetchPartition, offset int64) {
	// The end of ctx only cuts a poll short, and must not turn the batch back into an error.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), refetchLimit)
	defer cancel()
	err := refetch(ctx, &Client{client: c.Client}, stream.Partition{Topic: topic, ID: p.Partition}, offset)
	if batch, ok := errors.AsType[*records.UnreadableBatch](err); ok {
		p.Records = []*kgo.Record{batch.StandIn()}
		p.Err = nil
		c.resumeAfter(p.Records[0])
	} else if err != nil {
		p.Err = err // If it will pass, the caller tries again.
	}
}

// isUnreadable reports whether err is about a batch that cannot be read, but can be stepped over.
func isUnreadable(err error) bool { return errors.As(err, new(*records.UnreadableBatch)) }

// firstOffsetOf returns the offset of a record, or the first one of the batch for which it stands in.
func firstOffsetOf(r *kgo.Record) int64 {
	if batch := records.StandsFor(r); batch != nil {
		return batch.First
	}
	return r.Offset
}

// refetch fetches a partition from an offset, and returns only the error.
func refetch(ctx context.Context, c *Client, id stream.Partition, offset int64) error {
	leaders, err := c.LeadersOf(ctx, []string{id.Topic})
	if err != nil || int(id.ID) >= len(leaders[id.Topic].Nodes) {
		return err
	}
	batches, err := NewDecompressor()
	if err != nil {
		return err
	}
	_, err = c.Fetch(ctx, leaders[id.Topic], map[stream.Partition]int64{id: offset}, FetchBytes, batches)
	return err
}

// describeUnreadable is errorOf for a partition whose response is at hand. If the error is about the first batch of the
// response, and that batch can be stepped over, it is a *records.UnreadableBatch.
func describeUnreadable(id stream.Partition, response *kmsg.FetchResponseTopicPartition, processed kgo.FetchPartition) error {
	const lengthEnd = 8 + 4 // The length of a batch leaves out its first offset and the length itself.
	err := errorOf(processed)
	offset, isUndecoded := undecodedAt(processed.Err)
	var header kmsg.RecordBatch
	if err == nil || !isUndecoded || header.ReadFrom(response.RecordBatches) != nil || header.Magic != 2 {
		return err
	}

	// The header may be what is damaged, so the batch must not reach into the next one, or beyond the end of the log.
	end := min(header.FirstOffset+int64(header.LastOffsetDelta)+1, response.HighWatermark)
	nextAt := lengthEnd + int(header.Length)
	if nextAt > lengthEnd && nextAt+8 <= len(response.RecordBatches) {
		end = min(end, int64(binary.BigEndian.Uint64(response.RecordBatches[nextAt:])))
	}
	if end <= max(offset, header.FirstOffset) {
		return err
	}
	if header.MaxTimestamp < header.FirstTimestamp {
		header.MaxTimestamp = -1
	}
	if !IsStop(err) { // The error of a batch that is too large has its position already.
		err = fmt.Errorf("topic %s, partition %d, offset %d: a batch of records is damaged (%w)", id.Topic, id.ID, header.FirstOffset, err)
	}
	return &records.UnreadableBatch{Partition: id, First: header.FirstOffset, Last: end - 1, Timestamp: time.UnixMilli(header.MaxTimestamp), Cause: err}
}
