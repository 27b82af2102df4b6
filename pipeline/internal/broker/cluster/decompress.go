package cluster

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/internal/broker/batchbuffers"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file bounds what is decompressed: a few bytes on the wire must not become
// gigabytes.

// MaxBatch limits a decompressed batch, bytes. By default a topic takes batches of 1
// MiB, as they are compressed.
const MaxBatch = 32 << 20

// FetchMost limits what a client decompresses between two polls, bytes. The batch that
// reaches the limit may exceed it: one for each broker.
const FetchMost = 64 << 20

// ErrEnough is the error of a batch that is left for the next fetch. kgo returns what
// it has of the partition before the batch, and fetches the batch again.
var ErrEnough = errors.New("the fetch has brought as much as is read at once")

// Decompressor belongs to one client. It implements kgo.Decompressor.
type Decompressor struct {
	kgo.Decompressor
	brought atomic.Int64                      // bytes since the last poll
	buffers atomic.Pointer[batchbuffers.Pool] // nil if each batch gets new memory
}

// NewDecompressor returns a decompressor that limits batches. kgo offers one only
// inside a client.
func NewDecompressor() (*Decompressor, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(MaxBatch)) // it connects nowhere
	if err != nil {
		return nil, fmt.Errorf("cannot create a Kafka client: %w", err)
	}
	defer client.Close()
	return &Decompressor{Decompressor: client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)}, nil
}

// Decompress implements kgo.Decompressor.
func (d *Decompressor) Decompress(batch []byte, codec kgo.CompressionCodecType) (text []byte, err error) {
	if d.brought.Load() >= FetchMost {
		return nil, ErrEnough
	}
	if buffers := d.buffers.Load(); buffers != nil {
		text, err = buffers.Decompress(batch, codec, d.Decompressor)
	} else {
		text, err = d.Decompressor.Decompress(batch, codec)
	}
	d.brought.Add(int64(len(text)))
	return text, err
}

// Polled resets the count: the worker now has what was brought.
func (d *Decompressor) Polled() { d.brought.Store(0) }
