// Package compression names the codecs with which benchmarks can write their topics.
package compression

import "github.com/twmb/franz-go/pkg/kgo"

// Names lists the codecs that compress, for help texts and messages.
const Names = "gzip, snappy, lz4 or zstd"

// Codecs returns the codecs by name. Both "" and "none" leave batches as they are.
func Codecs() map[string]kgo.CompressionCodec {
	return map[string]kgo.CompressionCodec{
		"": kgo.NoCompression(), "none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
}
