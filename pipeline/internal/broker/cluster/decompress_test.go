package cluster

import (
	"bytes"
	"errors"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/broker/batchbuffers"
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
		for range FetchMost / size {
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
		d.Polled()
		tiny, _ := compressor.Compress(new(bytes.Buffer), zeros[:1])
		for range 100 {
			d.Decompress(tiny, codec)
		}
		large, _ := compressor.Compress(new(bytes.Buffer), zeros)
		if _, err := d.Decompress(large, codec); !errors.Is(err, kgo.ErrMaxDecompress) {
			t.Errorf("codec %d: beyond the limit of a batch: %v", codec, err)
		}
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
		if got := consumer.UseBuffers(&batchbuffers.Pool{}); got != want {
			t.Errorf("%T: got %v", hook, got)
		}
		consumer.Close()
	}
}
