package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	budget "github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Both limits hold for a consumer that decompresses into reused buffers.
func TestLimitsWithBuffers(t *testing.T) {
	const size = 1 << 20
	zeros := make([]byte, MaxBatch+1)
	for _, c := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		var buffers batchbuffers.Pool
		consumer, err := NewConsumer()
		if err != nil {
			t.Fatal(err)
		}
		consumer.UseBuffers(&buffers)
		consumer.Close()
		d := consumer.batch
		compressor, _ := kgo.DefaultCompressor(c)
		batch, codec := compressor.Compress(new(bytes.Buffer), zeros[:size])
		memory := map[*byte]bool{}
		for range budget.LargestShare / size {
			content, err := d.Decompress(batch, codec)
			if err != nil || !bytes.Equal(content, zeros[:size]) {
				t.Fatalf("codec %d: %d bytes, %v", codec, len(content), err)
			}
			memory[&content[0]] = true
			buffers.Return(content)
		}
		if len(memory) > 2 {
			t.Errorf("codec %d: the batches were in %d places", codec, len(memory))
		}
		if _, err := d.Decompress(batch, codec); !errors.Is(err, ErrEnough) {
			t.Errorf("codec %d: beyond the limit of a poll: %v", codec, err)
		}

		// After batches that do not compress, the large one is expected to fit into a buffer.
		d.Release()
		tiny, _ := compressor.Compress(new(bytes.Buffer), zeros[:1])
		for range 100 {
			d.Decompress(tiny, codec)
		}
		large, _ := compressor.Compress(new(bytes.Buffer), zeros)
		if _, err := d.Decompress(large, codec); !errors.Is(err, kgo.ErrMaxDecompress) {
			t.Errorf("codec %d: beyond the limit of a batch: %v", codec, err)
		}
		d.Release()
	}
}

func TestOnlyHooksOfRecordsPreventBuffers(t *testing.T) {
	for hook, want := range map[kgo.Hook]bool{
		struct{ kgo.HookFetchRecordBuffered }{}:   false,
		struct{ kgo.HookFetchRecordUnbuffered }{}: false,
		struct{ kgo.HookFetchBatchRead }{}:        true,
	} {
		consumer, err := NewConsumer(kgo.WithHooks(hook))
		if err != nil {
			t.Fatal(err)
		}
		consumer.UseBuffers(&batchbuffers.Pool{})
		if got := consumer.batch.buffers.Load() != nil; got != want {
			t.Errorf("%T: got %v", hook, got)
		}
		consumer.Close()
	}
}

// zstdRuns returns a frame that does not state its size, as Java's producer writes it. It has a window of 2^windowLog
// bytes, and blocks that each repeat the letter x 128 Ki times.
func zstdRuns(windowLog byte, blocks int) []byte {
	frame := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3}
	frame = append(frame, bytes.Repeat([]byte{0x02, 0x00, 0x10, 'x'}, blocks)...)
	frame[len(frame)-4] |= 1 // This marks the last block.
	return frame
}

// The levels 20, 21 and 22 announce windows of 2^25, 2^26 and 2^27 bytes, however small the batch is.
func TestZstdWindowDoesNotLimitABatch(t *testing.T) {
	const blockSize = 128 << 10
	d, err := NewDecompressor()
	if err != nil {
		t.Fatal(err)
	}
	for _, buffers := range []*batchbuffers.Pool{nil, {}} {
		d.buffers.Store(buffers)
		for _, windowLog := range []byte{25, 26, 27, 31} {
			batch := zstdRuns(windowLog, 2)
			sent := slices.Clone(batch)
			content, err := d.Decompress(batch, kgo.CodecZstd)
			if err != nil || !bytes.Equal(content, bytes.Repeat([]byte("x"), 2*blockSize)) {
				t.Errorf("a window of 2^%d: %d bytes, %v", windowLog, len(content), err)
			}
			if !bytes.Equal(batch, sent) {
				t.Errorf("a window of 2^%d: the batch was changed", windowLog)
			}
		}
	}
	if content, err := d.Decompress(zstdRuns(27, MaxBatch/blockSize), kgo.CodecZstd); err != nil || len(content) != MaxBatch {
		t.Errorf("at the limit of a batch: %d bytes, %v", len(content), err)
	}
	d.Release()
	if _, err := d.Decompress(zstdRuns(27, MaxBatch/blockSize+1), kgo.CodecZstd); !errors.Is(err, kgo.ErrMaxDecompress) {
		t.Errorf("beyond the limit of a batch: %v", err)
	}
}

// The records before a corrupt batch reach the reader, which gets the error with the next fetch.
func TestCorruptBatchAfterGoodRecords(t *testing.T) {
	corrupt := fmt.Errorf("unable to decompress batch: %w", retry.ErrCorrupt)
	fetched := kgo.FetchPartition{Err: fmt.Errorf("%w; use SetOffsets", corrupt), Records: []*kgo.Record{{}}}
	if err := errorOf(fetched); err != nil {
		t.Errorf("with records, the error is %v", err)
	}
	fetched.Records = nil
	if err := errorOf(fetched); err == nil || err.Error() != corrupt.Error() {
		t.Errorf("without records, the error is %v, want %v", err, corrupt)
	}
}
