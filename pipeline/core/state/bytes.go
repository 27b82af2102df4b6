package state

import (
	"encoding/binary"
	"errors"
	"math"
)

// Writer encodes the values of stored state. Integers have a variable length, and floats keep their bits.
type Writer struct{ Bytes []byte }

// Uint appends an unsigned integer.
func (w *Writer) Uint(v uint64) { w.Bytes = binary.AppendUvarint(w.Bytes, v) }

// Int appends an integer.
func (w *Writer) Int(v int64) { w.Bytes = binary.AppendVarint(w.Bytes, v) }

// Float appends a float.
func (w *Writer) Float(v float64) {
	w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, math.Float64bits(v))
}

// Bool appends a boolean.
func (w *Writer) Bool(v bool) {
	if v {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

// Count appends the number of items that follow.
func (w *Writer) Count(n int) { w.Uint(uint64(n)) }

// String appends a string.
func (w *Writer) String(s string) {
	w.Count(len(s))
	w.Bytes = append(w.Bytes, s...)
}

// StringOf appends the string that consists of the bytes b.
func (w *Writer) StringOf(b []byte) {
	w.Count(len(b))
	w.Bytes = append(w.Bytes, b...)
}

// Keys appends three values for each word: the integer kind, a string of prefix and the word's eight bytes, and the
// integer count(i). Sets of distinct values are most of a large snapshot, and this is how they are stored.
func (w *Writer) Keys(kind int64, prefix []byte, words []uint64, count func(i int) int64) {
	before := binary.AppendVarint(make([]byte, 0, 8), kind) // what comes before each word
	before = binary.AppendUvarint(before, uint64(len(prefix)+8))
	before = append(before, prefix...)
	b := w.Bytes
	for i, word := range words {
		b = append(b, before...)
		b = binary.LittleEndian.AppendUint64(b, word)
		b = binary.AppendVarint(b, count(i))
	}
	w.Bytes = b
}

// ErrFormat is the error of bytes that are not what their reader expects.
var ErrFormat = errors.New("the stored state is not in the expected format")

// Reader decodes what a Writer wrote. After an error, all values are zero.
type Reader struct {
	rest []byte
	bad  bool
}

// NewReader returns a Reader of b.
func NewReader(b []byte) *Reader { return &Reader{rest: b} }

// Fail marks the bytes as unusable.
func (r *Reader) Fail() { r.rest, r.bad = nil, true }

// Err returns ErrFormat if a value could not be read.
func (r *Reader) Err() error {
	if r.bad {
		return ErrFormat
	}
	return nil
}

// Left returns the number of bytes that are not read yet.
func (r *Reader) Left() int { return len(r.rest) }

// take returns the next n bytes, or nil if there are fewer.
func (r *Reader) take(n int) []byte {
	if n <= 0 || n > len(r.rest) {
		r.Fail()
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

// Bytes reads n bytes, whose number is not stored with them. It returns nil if there are fewer.
func (r *Reader) Bytes(n int) []byte {
	if n == 0 {
		return nil
	}
	return r.take(n)
}

// Uint reads an unsigned integer.
func (r *Reader) Uint() uint64 {
	v, n := binary.Uvarint(r.rest)
	r.take(n)
	return v
}

// Int reads an integer.
func (r *Reader) Int() int64 {
	v, n := binary.Varint(r.rest)
	r.take(n)
	return v
}

// Float reads a float.
func (r *Reader) Float() float64 {
	if b := r.take(8); b != nil {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

// Bool reads a boolean.
func (r *Reader) Bool() bool { return r.Uint() != 0 }

// Count reads the number of items that follow. Each has at least one byte, so a wrong count cannot cause
// a large allocation.
func (r *Reader) Count() int {
	n := r.Uint()
	if n > uint64(len(r.rest)) {
		r.Fail()
		return 0
	}
	return int(n)
}

// String reads a string.
func (r *Reader) String() string { return string(r.Bytes(r.Count())) }
