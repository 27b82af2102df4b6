package batchsnappy

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/s2"
)

// This file writes one snappy block. A block is its uncompressed length, followed by literals, which are bytes as they
// are, and copies, which repeat the bytes that lie a given distance back. See format_description.txt in
// github.com/google/snappy.

// stride is the distance between the places at which four bytes are compared. It finds every match of nine bytes, which
// is the size of an optional double in Avro.
const stride = 6

// The fewest bytes for which a copy is written, and the most that one copy can have.
const (
	shortestCopy = 4
	longestCopy  = 64
)

// blockWriter writes the literals and copies of one block, which has at most BlockSize bytes.
type blockWriter struct {
	dst     []byte
	block   []byte
	written int // dst has the bytes of the block up to here
}

func beginBlock(dst, block []byte) blockWriter {
	return blockWriter{dst: binary.AppendUvarint(dst, uint64(len(block))), block: block}
}

// repeat writes the bytes up to the index at, and then a copy of length bytes from some distance back.
func (w *blockWriter) repeat(at, length, distance int) {
	dst := appendLiteral(w.dst, w.block[w.written:at])
	w.dst = appendCopy(dst, distance, length)
	w.written = at + length
}

// compare writes copies for those bytes in [at, end) that are the same as some distance back.
func (w *blockWriter) compare(at, end, distance int) {
	for at = max(at, distance, w.written); at < end; {
		from, to := nextMatch(w.block[at:end], w.block[at-distance:end-distance])
		if from == to {
			return
		}
		w.repeat(at+from, to-from, distance)
		at += to
	}
}

// compressStart writes the first n bytes with the general method, before anything else is written.
func (w *blockWriter) compressStart(n int) {
	w.dst = slices.Grow(w.dst, s2.MaxEncodedLen(n))
	block := s2.EncodeSnappy(w.dst[len(w.dst):cap(w.dst)], w.block[:n])
	_, header := binary.Uvarint(block)
	w.dst = append(w.dst, block[header:]...)
	w.written = n
}

// end writes the remaining bytes, and returns dst.
func (w *blockWriter) end() []byte { return appendLiteral(w.dst, w.block[w.written:]) }

// nextMatch returns the first range that it finds in which a and b, which are equally long, have the same bytes. The
// range is empty if it finds none.
func nextMatch(a, b []byte) (from, to int) {
	a = a[:len(a):len(a)] // This lets the compiler drop checks of bounds.
	b = b[:len(a):len(a)]
	for ; ; from += stride {
		if from+8 > len(a) {
			return 0, 0
		}
		if uint32(difference(a, b, from)) == 0 {
			break
		}
	}
	to = from
	if from >= 8 {
		from -= bits.LeadingZeros64(difference(a, b, from-8)) / 8
	}
	return from, to + commonLength(a[to:], b[to:])
}

// commonLength returns how many bytes at the start of a are the same in b, which is not shorter.
func commonLength(a, b []byte) (n int) {
	for ; n+8 <= len(a); n += 8 {
		if d := difference(a, b, n); d != 0 {
			return n + bits.TrailingZeros64(d)/8
		}
	}
	for n < len(a) && a[n] == b[n] {
		n++
	}
	return n
}

// difference returns the bits in which a and b differ in the eight bytes from i on, with the first byte lowest.
func difference(a, b []byte, i int) uint64 {
	return binary.LittleEndian.Uint64(a[i:i+8]) ^ binary.LittleEndian.Uint64(b[i:i+8])
}

// appendLiteral appends a literal of up to 64 KiB, unless it is empty.
func appendLiteral(dst, literal []byte) []byte {
	const longestShort = 60 // up to this length, the tag itself holds it
	const longTag = 61 << 2 // two bytes of length follow
	n := len(literal) - 1
	if len(literal) > longestShort {
		dst = append(dst, longTag, byte(n), byte(n>>8))
	} else if len(literal) > 0 {
		dst = append(dst, byte(n<<2))
	}
	return append(dst, literal...)
}

// The tags of copies that are followed by one and by two bytes of distance.
const (
	shortCopyTag = 1
	longCopyTag  = 2
)

// appendCopy appends copies of length bytes in all, which is at least shortestCopy, from less than 64 KiB back.
func appendCopy(dst []byte, distance, length int) []byte {
	if length < 12 && distance < 1<<11 {
		return append(dst, byte(distance>>8<<5|(length-4)<<2|shortCopyTag), byte(distance))
	}
	for ; length > 0; length -= longestCopy {
		dst = append(dst, byte((min(length, longestCopy)-1)<<2|longCopyTag), byte(distance), byte(distance>>8))
	}
	return dst
}
