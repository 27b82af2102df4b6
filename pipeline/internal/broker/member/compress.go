package member

import (
	"bytes"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/twmb/franz-go/pkg/kgo"
)

// snappyBlock is the size of the blocks that Java's clients compress, bytes.
const snappyBlock = 32 << 10

// compressor compresses batches of results. It implements kgo.Compressor.
//
// kgo writes a snappy batch as one block, for which a broker needs new buffers as large as the
// batch. This writes small blocks, as Java's clients do, and the broker checks one at a time.
type compressor struct {
	standard kgo.Compressor // kgo's own; nil without compression
	snappy   bool
	unsent   *unsent
}

// adoptCodecs takes the codecs of a client that has produced nothing yet. Config.Options may have set them.
func (c *compressor) adoptCodecs(client *kgo.Client) (err error) {
	codecs := client.OptValue(kgo.ProducerBatchCompression).([]kgo.CompressionCodec)
	c.snappy = len(codecs) > 0 && codecs[0] == kgo.SnappyCompression()
	c.standard, err = kgo.DefaultCompressor(slices.Clone(codecs)...) // it writes to the list, which memberships may share
	return err
}

// Compress implements kgo.Compressor.
func (c *compressor) Compress(dst *bytes.Buffer, batch []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	c.unsent.take() // kgo compresses a batch when it writes the request, and has no earlier hook
	switch {
	case c.standard == nil:
		return batch, kgo.CodecNone
	case c.snappy && len(batch) > snappyBlock:
		dst.Grow(s2.MaxEncodedLen(len(batch)))
		return xerial.Encode(dst.AvailableBuffer(), batch), kgo.CodecSnappy
	}
	return c.standard.Compress(dst, batch, flags...)
}
