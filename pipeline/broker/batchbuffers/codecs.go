package batchbuffers

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file decompresses a batch straight into the room that it is given, and may write to all of that room. The
// functions for single codecs return how many bytes the batch has there, or 0 if it does not fit or cannot be read.
//
// This code accepts two kinds of malformed batch that kgo's decompressor refuses: an LZ4 frame with a wrong checksum or
// a wrong statement of its sizes, and xerial snappy with up to three bytes after its last block. Only a faulty producer
// can write them, since kgo has verified the CRC of the batch. They still fail whenever they are left to the fallback.

// decompressInto returns the content of a batch, or nothing. The content begins where room does, unless zstd has needed
// more room and has moved it to new memory.
func decompressInto(room, batch []byte, codec kgo.CompressionCodecType) (content []byte) {
	var err error
	switch codec {
	case kgo.CodecGzip:
		content = room[:gzipInto(room, batch)]
	case kgo.CodecSnappy:
		content, err = xerial.DecodeCapped(room, batch) // This reads plain snappy too.
	case kgo.CodecLz4:
		content = room[:lz4Into(room, batch)]
	case kgo.CodecZstd:
		decoder := zstdDecoders.Get().(*zstd.Decoder)
		defer zstdDecoders.Put(decoder)
		content, err = decoder.DecodeAll(batch, room[:0])
	}
	if err != nil {
		return nil
	}
	return content
}

// maxZstd limits both the output and the window of zstd, in bytes. Batches that need more are left to kgo.
const maxZstd = 8 << 20

// A decoder without concurrency has no goroutines, so it need not be closed.
var zstdDecoders = sync.Pool{New: func() any {
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxZstd)) // The options are valid.
	return decoder
}}

type gzipReader struct {
	gzip.Reader
	batch bytes.Reader
}

var gzipReaders = sync.Pool{New: func() any { return new(gzipReader) }}

func gzipInto(room, batch []byte) (n int) {
	r := gzipReaders.Get().(*gzipReader)
	defer gzipReaders.Put(r)
	r.batch.Reset(batch)
	err := r.Reset(&r.batch)
	for err == nil && n < len(room) {
		var read int
		read, err = r.Read(room[n:])
		n += read
	}
	if !errors.Is(err, io.EOF) {
		return 0
	}
	return n
}

// An LZ4 frame has a header, blocks that each begin with their size, a size of 0, and perhaps a checksum of the content.
const (
	lz4Magic        = "\x04\x22\x4d\x18"
	lz4Header       = 7       // bytes: the magic number, the flags, the limit of blocks, and a checksum of the header
	lz4UsualFlags   = 0x60    // version 1, with blocks that do not refer to each other
	lz4ChecksumFlag = 0x04    // the frame ends with a checksum
	lz4SizeFlag     = 0x08    // the header has two more words, for the size of the content
	lz4Stored       = 1 << 31 // in the size of a block that is not compressed
	lz4Word         = 4       // the bytes of a size, and of the checksum
)

// lz4Into reads a single frame with the usual flags. The library's reader of frames would copy each block twice, and
// would spend much of its time on the checksum.
func lz4Into(room, batch []byte) (n int) {
	if len(batch) < lz4Header+3*lz4Word || !bytes.HasPrefix(batch, []byte(lz4Magic)) {
		return 0
	}
	flags := batch[len(lz4Magic)]
	if flags&^(lz4ChecksumFlag|lz4SizeFlag) != lz4UsualFlags {
		return 0
	}
	rest := batch[lz4Header:]
	if flags&lz4SizeFlag != 0 {
		rest = rest[2*lz4Word:]
	}
	if flags&lz4ChecksumFlag != 0 {
		rest = rest[:len(rest)-lz4Word]
	}
	for len(rest) > lz4Word {
		word := binary.LittleEndian.Uint32(rest)
		rest = rest[lz4Word:]
		size := int(word &^ lz4Stored)
		if size > len(rest) {
			return 0
		}
		written := lz4BlockInto(room[n:], rest[:size], word&lz4Stored != 0)
		if written == 0 {
			return 0
		}
		n += written
		rest = rest[size:]
	}
	if string(rest) != "\x00\x00\x00\x00" {
		return 0
	}
	return n
}

func lz4BlockInto(room, block []byte, stored bool) int {
	if len(block) > len(room) {
		return 0
	}
	if stored {
		return copy(room, block)
	}
	n, err := lz4.UncompressBlock(block, room)
	if err != nil {
		return 0
	}
	return n
}
