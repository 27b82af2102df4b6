package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file bounds what is decompressed: a few bytes on the wire must not become
// gigabytes.

// MaxBatch limits a decompressed batch, bytes. By default a topic takes batches of 1
// MiB, as they are compressed.
const MaxBatch = 32 << 20

// ErrEnough is the error of a batch that is left for the next fetch, because the client has its share of the read budget.
// kgo returns what it has of the partition before the batch, and fetches the batch again.
var ErrEnough = errors.New("the fetch has brought as much as is read at once")

// Decompressor belongs to one client. It implements kgo.Decompressor.
type Decompressor struct {
	kgo.Decompressor
	brought atomic.Pointer[memory.Claim]      // the bytes since the last poll
	buffers atomic.Pointer[batchbuffers.Pool] // nil if each batch gets new memory

	refusedAt    atomic.Int64                     // when Decompress last returned ErrEnough, in ns of the clock
	usualBackoff func(failures int) time.Duration // kgo's default
}

// NewDecompressor returns a decompressor that limits batches. kgo offers one only
// inside a client.
func NewDecompressor() (*Decompressor, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(MaxBatch)) // it connects nowhere
	if err != nil {
		return nil, fmt.Errorf("cannot create a Kafka client: %w", err)
	}
	defer client.Close()
	d := &Decompressor{
		Decompressor: client.OptValue(kgo.WithDecompressor).(kgo.Decompressor),
		usualBackoff: client.OptValue(kgo.RetryBackoffFn).(func(int) time.Duration),
	}
	d.brought.Store(memory.ReadBudget.Claim())
	return d, nil
}

// Decompress implements kgo.Decompressor.
func (d *Decompressor) Decompress(batch []byte, codec kgo.CompressionCodecType) (text []byte, err error) {
	if d.brought.Load().IsFull() {
		d.refusedAt.Store(time.Now().UnixNano())
		return nil, ErrEnough
	}
	if codec == kgo.CodecZstd {
		batch = withSmallWindow(batch)
	}
	if buffers := d.buffers.Load(); buffers != nil {
		text, err = buffers.Decompress(batch, codec, d.Decompressor)
	} else {
		text, err = d.Decompressor.Decompress(batch, codec)
	}
	d.brought.Load().Add(int64(len(text)))
	if err != nil && !errors.Is(err, kgo.ErrMaxDecompress) {
		err = fmt.Errorf("%w: %w", retry.ErrCorrupt, err)
	}
	return text, err
}

// backoff returns how long the client waits before it repeats a request. kgo counts ErrEnough as a failure, so with its
// usual waits, a backlog that compresses well would soon be read at one share every five seconds.
func (d *Decompressor) backoff(failures int) time.Duration {
	sinceRefusal := time.Since(time.Unix(0, d.refusedAt.Load()))
	if sinceRefusal.Abs() < 250*time.Millisecond { // kgo asks right after it has processed the response.
		return 20 * time.Millisecond // It is not zero, because a request may really have failed at the same time.
	}
	return d.usualBackoff(failures)
}

// errorOf returns the error of a fetched partition that its reader has to act on.
func errorOf(p kgo.FetchPartition) error {
	isCorrupt := errors.Is(p.Err, retry.ErrCorrupt)
	_, isUnreadable := unreadableAt(p.Err)
	large, isLarge := errors.AsType[*kgo.ErrDecompressTooLarge](p.Err)
	switch {
	case errors.Is(p.Err, ErrEnough):
		return nil // The next fetch brings what was left.
	case (isCorrupt || isUnreadable) && len(p.Records) > 0:
		return nil // The records before the batch are good, and the next fetch fails again.
	case isCorrupt:
		return errors.Unwrap(p.Err) // kgo's outer error advises a call of SetOffsets, which users cannot make.
	case isLarge: // No reader can get past this batch by trying again.
		return StopFor(p.Err, "topic %s, partition %d, offset %d: a batch of records is larger than %d MiB once it is "+
			"decompressed, and is not read", large.Topic, large.Partition, large.Offset, MaxBatch>>20)
	case isUnreadable: // For example, the batch fails its checksum.
		return retry.Because(retry.ErrCorrupt, errors.Unwrap(p.Err))
	}
	return p.Err
}

// withSmallWindow returns a batch of zstd whose header announces a window of at most MaxBatch.
//
// The window says how far back the content may refer to itself. Java's producer announces 64 MiB at level 21, however
// small the batch is, and the decoder refuses a window beyond its limit on the output. Content within that limit cannot
// refer back any further, so the smaller window changes nothing in it. The checksum of zstd does not cover the header.
func withSmallWindow(batch []byte) []byte {
	const (
		windowAt = 5              // the index of the Window_Descriptor of RFC 8878
		window   = (25 - 10) << 3 // its value for 2^25 bytes, which is MaxBatch
	)
	var header zstd.Header
	if header.Decode(batch) != nil || header.WindowSize <= MaxBatch {
		return batch
	}
	batch = slices.Clone(batch)
	batch[windowAt] = window
	return batch
}

// Polled resets the count, and returns the claim of what was brought. The caller has to release that, and to call
// Release in the end, because the next claim may count already.
func (d *Decompressor) Polled() *memory.Claim { return d.brought.Swap(d.brought.Load().Successor()) }

// Release resets the count, and gives back the claim of what was brought.
func (d *Decompressor) Release() { d.brought.Swap(memory.ReadBudget.Claim()).Release() }
