package batchsnappy

import (
	"bytes"
	"slices"
)

// This file has the quick method for JSON and line protocol. Their numbers differ in length, so the names between them
// are at other places in each record. But the text after the n-th comma of a record begins like that after the n-th comma
// of the record before:
//
//	{"count":9,"min":0.25,"max":17.5}
//	{"count":10,"min":0.125,"max":17}     has copies of {"count": and ,"min":0. and ,"max":17

// appendByCommas is the quick method for JSON and line protocol. The first record of a block has no predecessor, so the
// general method compresses it.
func appendByCommas(dst, block []byte) []byte {
	w := beginBlock(dst, block)
	start := recordSize(block)
	w.compressStart(start)
	for previous := 0; start < len(block); {
		end := start + recordSize(block[start:])
		w.compareMembers(previous, start, end)
		w.compare(start, end, end-start) // This takes the headers at the end, which have no commas.
		previous = start
		start = end
	}
	return w.end()
}

// compareMembers compares the record in [start, end) with the one that begins at previous, up to its last comma.
func (w *blockWriter) compareMembers(previous, start, end int) {
	block := w.block[:end]
	at, other := nextComma(block, start), nextComma(block[:start], previous)
	w.compare(start, at, at-other)
	for at < end && other < start {
		n := commonLength(block[at:], block[other:])
		if n < shortestCopy {
			at, other = at+n, other+n
		} else {
			w.repeat(at, n, at-other)
			other = w.copyUsualMembers(other+n, end)
			at = w.written
		}
		at, other = nextComma(block, at), nextComma(block[:start], min(other, start))
	}
}

// nextComma returns the index of the first comma from b[from] on, or len(b).
func nextComma(b []byte, from int) int {
	if i := bytes.IndexByte(b[from:], ','); i >= 0 {
		return from + i
	}
	return len(b)
}

// copyUsualMembers goes on after a copy that has ended at other in the record before, for as long as copyMembers can. It
// writes nothing beyond end, and returns where the last copy has ended in the record before.
func (w *blockWriter) copyUsualMembers(other, end int) int {
	w.dst = slices.Grow(w.dst, end-w.written+reach)
	room := w.dst[len(w.dst):cap(w.dst)]
	var size int
	size, w.written, other = fastestCopyMembers(room, w.block[:end], w.written, other)
	w.dst = w.dst[:len(w.dst)+size]
	return other
}

// reach is how far copyMembers looks for a comma.
const reach = 32

// copyMembers writes a literal and a copy for each usual member from block[at] on. Such a member ends within reach, and
// the name that follows it is the same after block[other]. It returns the number of bytes that it has put into dst, and
// the new at and other.
//
// other must be less than at, and dst must have room for len(block)-at+reach bytes. That is enough, because a copy
// replaces at least as many bytes as it takes together with the tag of the literal.
func copyMembers(dst, block []byte, at, other int) (size, nextAt, nextOther int) {
	dst = dst[:0]
	for at+reach+longestCopy <= len(block) {
		value := bytes.IndexByte(block[at:at+reach], ',')
		otherValue := bytes.IndexByte(block[other:other+reach], ',')
		from, otherFrom := at+value, other+otherValue
		if value < 0 || otherValue < 0 || otherFrom >= from {
			break
		}
		n := commonLength(block[from:from+longestCopy], block[otherFrom:])
		if n < shortestCopy || n == longestCopy { // A longer match takes several copies.
			break
		}
		distance := from - otherFrom
		dst = appendLiteral(dst, block[at:from])
		dst = append(dst, byte((n-1)<<2|longCopyTag), byte(distance), byte(distance>>8))
		at, other = from+n, otherFrom+n
	}
	return len(dst), at, other
}
