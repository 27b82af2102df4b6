package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file steps over the batches that cannot be read. kgo does not say where a damaged batch ends, so we fetch the
// batch once more and read its header. That also keeps a single garbled response from counting as a damaged batch.

// refetchLimit limits the time for that second fetch.
const refetchLimit = 10 * time.Second

// unreadableAt returns the offset of the batch that an error of kgo is about. ok is false if it is about something else.
// Unless the batch is too large, kgo has the offset only in the text of the error.
func unreadableAt(err error) (offset int64, ok bool) {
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
// after it. The stand-in is the only record of its partition in that poll. If the leader has an intact copy, the consumer
// returns that instead. Without StepOver, such a batch is an error.
func (c *Consumer) StepOver() { c.stepsOver = true }

// stepOver fetches the batch at an offset again, and replaces the error of p with the records that it gets. If the batch
// cannot be read at this attempt either, p gets a stand-in.
func (c *Consumer) stepOver(ctx context.Context, id stream.Partition, p *kgo.FetchPartition, offset int64) {
	// The end of ctx only cuts a poll short, and must not turn the batch back into an error.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), refetchLimit)
	defer cancel()
	fetched, err := refetch(ctx, &Client{client: c.Client}, id, offset)
	if errors.Is(err, retry.ErrCorrupt) && !canStepOver(err) {
		cause := fmt.Errorf("topic %s, partition %d, offset %d: the header of a batch of records is damaged", id.Topic, id.ID, offset)
		err = &records.UnreadableBatch{
			Partition: id, First: offset, Last: max(p.HighWatermark-1, offset), EndUnknown: true,
			Began: time.UnixMilli(-1), Timestamp: time.Now(), Cause: retry.Because(err, cause),
		}
	}
	if batch, ok := errors.AsType[*records.UnreadableBatch](err); ok {
		fetched = Fetched{Records: []*kgo.Record{batch.StandIn()}, Next: batch.Last + 1}
	} else if err != nil {
		p.Err = err // If it will pass, the caller tries again.
	}
	if fetched.Next > offset {
		p.Records = fetched.Records
		p.Err = nil
	} else {
		fetched = Fetched{Next: offset}
	}
	c.resumeAfter(id, fetched)
}

// canStepOver reports whether err is about a batch that cannot be read, and for which there is a stand-in.
func canStepOver(err error) bool { return errors.As(err, new(*records.UnreadableBatch)) }

// firstOffsetOf returns the offset of a record, or the first one of the batch for which it stands in.
func firstOffsetOf(r *kgo.Record) int64 {
	if batch := records.StandsFor(r); batch != nil {
		return batch.First
	}
	return r.Offset
}

// refetch fetches a partition from its leader, beginning at an offset. Like a Consumer, it keeps control records.
func refetch(ctx context.Context, c *Client, id stream.Partition, offset int64) (Fetched, error) {
	leaders, err := c.LeadersOf(ctx, []string{id.Topic})
	topic := leaders[id.Topic]
	if err != nil || int(id.ID) >= len(topic.Nodes) {
		return Fetched{}, err
	}
	batches, err := NewDecompressor()
	if err != nil {
		return Fetched{}, err
	}
	defer batches.Release()
	f := fetcher{
		client: c.client, pauses: &c.pauses, topic: topic, from: map[stream.Partition]int64{id: offset},
		bytes: FetchBytes, batches: batches, keepsControl: true,
	}
	answer, err := f.ask(ctx, topic.Nodes[id.ID], []stream.Partition{id}, "", 0)
	return answer.found[id], err
}

// describeUnreadable is errorOf for a partition whose response is at hand. If the error is about the first batch of the
// response, and that batch can be stepped over, it is a *records.UnreadableBatch.
func describeUnreadable(id stream.Partition, response *kmsg.FetchResponseTopicPartition, processed kgo.FetchPartition) error {
	err := errorOf(processed)
	offset, isUnreadable := unreadableAt(processed.Err)
	var header kmsg.RecordBatch
	if err == nil || !isUnreadable || header.ReadFrom(response.RecordBatches) != nil || header.Magic != 2 {
		return err
	}

	// The header may be what is damaged, so the start of the next batch is a better guide to the end of this one.
	end := min(header.FirstOffset+int64(header.LastOffsetDelta)+1, response.HighWatermark)
	next, isGarbled := nextBatchOffset(response.RecordBatches, header.Length)
	if !isGarbled && header.FirstOffset < next && next <= response.HighWatermark {
		end = next
	}
	hasWrongLength := isGarbled && !isTooLarge(processed.Err) // A batch that is too large has passed its checksum.
	if hasWrongLength || end <= max(offset, header.FirstOffset) {
		return err
	}
	if header.MaxTimestamp < header.FirstTimestamp {
		header.MaxTimestamp = -1
	}
	const logAppendTime = 1 << 3 // All records of a batch with this attribute have its largest timestamp.
	if header.MaxTimestamp < 0 || header.Attributes&logAppendTime != 0 {
		header.FirstTimestamp = header.MaxTimestamp
	}
	if !IsStop(err) { // The error of a batch that is too large has its position already.
		err = fmt.Errorf("topic %s, partition %d, offset %d: a batch of records is damaged (%w)", id.Topic, id.ID, header.FirstOffset, err)
	}
	return &records.UnreadableBatch{
		Partition: id, First: header.FirstOffset, Last: end - 1, Cause: err,
		Began: time.UnixMilli(header.FirstTimestamp), Timestamp: time.UnixMilli(header.MaxTimestamp),
	}
}

// nextBatchOffset returns the first offset of the batch after the first one, or None if its header is not there. length is
// the length field of the first batch. If something else is in the place of that header, a broker cannot find the batch either.
func nextBatchOffset(batches []byte, length int32) (offset int64, isGarbled bool) {
	const (
		lengthEnd = 8 + 4         // The length of a batch leaves out its first offset and the length itself.
		magicAt   = lengthEnd + 4 // The leader epoch comes between the length and the magic byte.
	)
	nextAt := lengthEnd + int(length)
	if length <= 0 || nextAt+magicAt >= len(batches) {
		return stream.None, false
	}
	return int64(binary.BigEndian.Uint64(batches[nextAt:])), batches[nextAt+magicAt] != 2
}
