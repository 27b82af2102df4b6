package statetopic

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	largestChunk = 256 << 10 // bytes
	overhead     = 256       // of a batch with one record, beside its value, bytes

	// portion is about how many bytes are written before their answer is awaited. Under a quota, a larger
	// debt would hold up the membership's transactions and heartbeats too.
	portion = 1 << 20

	portionLimit = time.Minute
)

// ErrLost says that the topic has lost what was written before, so pointers to that must not be committed.
var ErrLost = errors.New("the state topic was recreated or truncated, so the state has to be written again")

// Write writes links, and returns the offset of the first record once brokers have acknowledged all.
func (t *Topic) Write(ctx context.Context, links []state.Link) (first int64, err error) {
	lost := t.Extent().Lost
	size, err := t.chunkSize(ctx)
	if err != nil {
		return 0, err
	}
	var all []*kgo.Record
	for _, l := range links {
		for _, c := range l.Chunks(size) {
			all = append(all, &kgo.Record{Topic: t.Name, Key: c.Key, Value: c.Value})
		}
	}
	for rest := all; len(rest) > 0; {
		n := portionOf(rest)
		if err := t.send(ctx, rest[:n]); err != nil {
			return 0, err
		}
		rest = rest[n:]
	}
	if t.Extent().Lost != lost {
		return 0, ErrLost
	}
	return all[0].Offset, nil
}

// portionOf returns how many of the records are written together.
func portionOf(records []*kgo.Record) (n int) {
	for bytes := 0; n < len(records) && bytes < portion; n++ {
		bytes += len(records[n].Key) + len(records[n].Value)
	}
	return n
}

func (t *Topic) chunkSize(ctx context.Context) (int, error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	err := t.connect(ctx)
	return t.chunk, err
}

// send writes one portion. After an error the producer is dropped, so that the next write checks the topic again.
func (t *Topic) send(ctx context.Context, records []*kgo.Record) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := t.connect(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, portionLimit)
	defer cancel()
	before := t.Extent()
	if err := t.producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.disconnect()
		return cluster.Denied(err, "write to topic "+t.Name)
	}
	if !t.learn(before, 0, records[0].Offset) {
		t.learn(before, 0, records[len(records)-1].Offset+1)
	}
	return nil
}

// connect creates the topic and the producer, unless there is a producer.
func (t *Topic) connect(ctx context.Context) error {
	if t.producer != nil {
		return nil
	}
	if err := t.Create(ctx); err != nil {
		return err
	}
	if err := t.Refresh(ctx); err != nil {
		return err
	}
	batch := 1_000_012 // every broker takes this by default
	if n, err := strconv.Atoi(t.Cluster.Settings(ctx, []string{t.Name})[t.Name].Value[cluster.MaxMessage]); err == nil {
		batch = min(max(n, 2*overhead), batch)
	}
	producer, err := kgo.NewClient(append([]kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(int32(batch)),
		kgo.UnknownTopicRetries(1), // the next write creates a topic that was deleted
	}, t.Options...)...)
	if err != nil {
		return fmt.Errorf("cannot create a Kafka client: %w", err)
	}
	t.producer, t.chunk = producer, min(batch-overhead, largestChunk)
	return nil
}

func (t *Topic) disconnect() {
	if t.producer != nil {
		t.producer.Close()
		t.producer = nil
	}
}
