// Package batchsnappy compresses the records of a Kafka batch with snappy, in the xerial framing of Java's clients.
//
// A general compressor spends its time on looking for repeated bytes, and most of all where there are none, as in the
// doubles of Avro results. But such results all have the same layout, so what they repeat (headers, times and counts) is
// at the same place in the record before. Looking only there is twice as fast, and saves nearly as much. The same
// holds for the names in JSON results (commas.go). A sample of each batch decides whether one of these quick methods is
// used, or the general one.
package batchsnappy

import (
	"encoding/binary"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
)

const (
	// BlockSize is the most bytes that are compressed into one block, as in Java's clients.
	BlockSize = 32 << 10

	sampleSize = 8 << 10 // the most bytes that are compressed by several methods
	tolerance  = 16      // a quick method may make the sample larger than the general one does by 1/16
)

// method appends the snappy block of complete records. It is correct for any records, and only saves less on those that
// it was not made for.
type method func(dst, block []byte) []byte

// quickMethods are tried in this order.
var quickMethods = []method{appendAligned, appendByCommas}

// Encode returns the compressed form of records, which are a batch without its header. It uses the memory of buffer if
// that is large enough. Any other bytes are compressed correctly too.
func Encode(buffer, records []byte) []byte {
	quick := chooseQuick(buffer, records)
	dst := xerial.Encode(buffer[:0], nil) // This writes only the header of the framing.
	for quick != nil {
		block := firstRecords(records, BlockSize)
		if len(block) == 0 {
			break
		}
		sizeAt := len(dst)
		dst = append(dst, 0, 0, 0, 0)
		dst = quick(dst, block)
		binary.BigEndian.PutUint32(dst[sizeAt:], uint32(len(dst)-sizeAt-4))
		records = records[len(block):]
	}
	return xerial.Encode(dst, records)
}

// chooseQuick returns a quick method that compresses the first records about as well as the general one, or nil if there
// is none. It overwrites buffer.
func chooseQuick(buffer, records []byte) method {
	sample := firstRecords(records, sampleSize)
	if len(sample) == recordSize(sample) { // The sample has fewer than two records.
		return nil
	}
	general := len(s2.EncodeSnappy(buffer[:cap(buffer)], sample))
	for _, quick := range quickMethods {
		if len(quick(buffer[:0], sample)) <= general+general/tolerance {
			return quick
		}
	}
	return nil
}

// appendAligned is the quick method for Avro. Each record is compared with the one before, aligned at their ends,
// because the keys and groups at their starts differ in length.
func appendAligned(dst, block []byte) []byte {
	w := beginBlock(dst, block)
	for start := 0; start < len(block); {
		size := recordSize(block[start:])
		w.compare(start, start+size, size)
		start += size
	}
	return w.end()
}

// firstRecords returns as many complete records as fit into limit bytes.
func firstRecords(records []byte, limit int) []byte {
	records = records[:min(len(records), limit)]
	end := 0
	for {
		size := recordSize(records[end:])
		if size == 0 {
			return records[:end]
		}
		end += size
	}
}

// recordSize returns the size of the first record in b, including the length that it begins with. It returns 0 if b
// does not begin with a complete record.
func recordSize(b []byte) int {
	length, n := binary.Varint(b)
	if n <= 0 || length < 0 || length > int64(len(b)-n) {
		return 0
	}
	return n + int(length)
}
