package member

import (
	"bytes"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/batchsnappy"
	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compresses the batches that a membership produces, in the form that costs brokers least.
//
// kgo writes a snappy batch as one block, and to check it, a broker needs new buffers as large as the whole batch. We
// write small blocks in the xerial framing, as Java's clients do, and the broker checks one block at a time.

// compressor implements kgo.Compressor. Its fields are set before the first record is produced, and do not change
// afterwards, so kgo may call Compress from several goroutines.
type compressor struct {
	standard kgo.Compressor // kgo's own compressor for the client's codecs; nil if batches are not compressed
	snappy   bool           // snappy is the client's first choice
	unsent   *unsent        // counts the bytes that wait to be written, and lets the worker wait until they are
}

// adoptCodecs makes the compressor use the codecs of a client that has produced nothing yet. It asks the client for
// them, because Config.Options may have overridden ours.
func (c *compressor) adoptCodecs(client *kgo.Client) error {
	codecs := client.OptValue(kgo.ProducerBatchCompression).([]kgo.CompressionCodec)
	c.snappy = len(codecs) > 0 && codecs[0] == kgo.SnappyCompression()
	// DefaultCompressor writes to the slice that it is given, and several memberships may share this one.
	var err error
	c.standard, err = kgo.DefaultCompressor(slices.Clone(codecs)...)
	return err
}

// Compress implements kgo.Compressor.
func (c *compressor) Compress(
	dst *bytes.Buffer, batch []byte, flags ...kgo.CompressFlag,
) ([]byte, kgo.CompressionCodecType) {
	// kgo compresses a batch when it writes the request, and has no earlier hook that would tell us so. take
	// resets the count of unsent bytes, and so lets the worker produce more.
	c.unsent.take()
	switch {
	case c.standard == nil:
		return batch, kgo.CodecNone
	case c.snappy && len(batch) > batchsnappy.BlockSize: // A smaller batch is one block either way.
		dst.Grow(s2.MaxEncodedLen(len(batch)))
		return batchsnappy.Encode(dst.AvailableBuffer(), batch), kgo.CodecSnappy
	}
	return c.standard.Compress(dst, batch, flags...)
}
