package member

import (
	"bytes"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/batchsnappy"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Large snappy batches have Java's blocks. A codec that Config.Options sets is kept.
func TestCompressor(t *testing.T) {
	for name, c := range map[string]struct {
		codec  kgo.CompressionCodec
		size   int
		want   kgo.CompressionCodecType
		blocks bool
	}{
		"small": {kgo.SnappyCompression(), batchsnappy.BlockSize, kgo.CodecSnappy, false},
		"large": {kgo.SnappyCompression(), 3*batchsnappy.BlockSize + 4, kgo.CodecSnappy, true},
		"zstd":  {kgo.ZstdCompression(), 2 * batchsnappy.BlockSize, kgo.CodecZstd, false},
		"none":  {kgo.NoCompression(), 2 * batchsnappy.BlockSize, kgo.CodecNone, false},
	} {
		client, err := kgo.NewClient(kgo.ProducerBatchCompression(c.codec)) // it connects nowhere
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		with := compressor{unsent: newUnsent()}
		if err := with.adoptCodecs(client); err != nil {
			t.Fatal(err)
		}
		batch := bytes.Repeat([]byte("mean"), c.size/4)
		out, codec := with.Compress(new(bytes.Buffer), batch)
		if blocks := bytes.HasPrefix(out, []byte("\x82SNAPPY\x00")); codec != c.want || blocks != c.blocks {
			t.Errorf("%s: codec %d, blocks %v; want %d, %v", name, codec, blocks, c.want, c.blocks)
		}
		if back, err := kgo.DefaultDecompressor().Decompress(out, codec); err != nil || !bytes.Equal(back, batch) {
			t.Errorf("%s: %d of %d bytes are read back: %v", name, len(back), len(batch), err)
		}
	}
}
