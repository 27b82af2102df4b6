package batchsnappy

import (
	"encoding/binary"
	"math/bits"
)

// This file writes one snappy block. A block is its uncompressed length, followed by literals, which are bytes as they
// are, and copies, which repeat the bytes that lie a given distance back. See format_description.txt in
// github.com/google/snappy.

// stride is the distance between the places at which four bytes are compared. It finds every match of nine bytes, which
// is the size of an optional double in Avro.
const stride = 6

// appendAligned appends the snappy block of complete records, which have at most BlockSize bytes. Each record is
// compared with the one before, aligned at their ends, because the keys and groups at their starts differ in length.
func appendAligned(dst, block []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(block)))
	written := 0 // dst has the bytes of the block up to here
	for start := 0; start < len(block); {
		size := recordSize(block[start:])
		end := start + size
		for at := max(start, size); at < end; {
			from, to := nextMatch(block[at:end], block[at-size:start])
			if from == to {
				break
			}
			dst = appendLiteral(dst, block[written:at+from])
			dst = appendCopy(dst, size, to-from)
			at += to
			written = at
		}
		start = end
	}
	return appendLiteral(dst, block[written:])
}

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
	for ; to+8 <= len(a); to += 8 {
		if d := difference(a, b, to); d != 0 {
			return from, to + bits.TrailingZeros64(d)/8
		}
	}
	for to < len(a) && a[to] == b[to] {
		to++
	}
	return from, to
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

// appendCopy appends copies of length bytes in all, which is at least 4, from less than 64 KiB back.
func appendCopy(dst []byte, distance, length int) []byte {
	const shortTag, longTag = 1, 2 // one or two bytes of distance follow
	const longest = 64
	if length < 12 && distance < 1<<11 {
		return append(dst, byte(distance>>8<<5|(length-4)<<2|shortTag), byte(distance))
	}
	for ; length > 0; length -= longest {
		dst = append(dst, byte((min(length, longest)-1)<<2|longTag), byte(distance), byte(distance>>8))
	}
	return dst
}
