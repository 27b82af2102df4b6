package avro

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads the columns of all elements of an array (stream.Every). Each column takes a pass
// of its own over the array. An element is read like a record of one field, and then appended.

// everyOp says how a column of all elements is read.
type everyOp struct {
	format.Elements
	program int    // that reads an element
	extent  extent // of an element
	// plain is the kind of the elements if they are numbers or booleans that the column has as they are, or else KindNull.
	plain format.Kind
}

// every appends the operations that read all elements of an array. They consume no bytes.
func (c *compiler) every(ops []op, n *format.Type, w *format.Wanted) []op {
	for _, wanted := range w.Every {
		e := everyOp{Elements: wanted}
		e.program, e.extent = c.program(n.Item, e.Item), c.sizes[n.Item]
		if e.Form == stream.Number && n.Item.Logical == "" {
			e.plain = n.Item.Kind
		}
		ops = append(ops, op{code: opEvery, every: &e})
	}
	return ops
}

// every reads a column of the Avro array at the start of b. The operation that follows checks the
// sizes of blocks.
func (t *target) every(e *everyOp, b []byte) error {
	from, one := len(t.Out.Arena), target{decoder: t.decoder, Cursor: t.OfElement(), depth: t.depth}
	for seen := 0; ; {
		count, _, rest, err := block(b)
		if err != nil {
			return err
		}
		if count == 0 {
			return t.EndElements(&e.Elements, from)
		}
		if err := e.extent.bound(count, seen, len(rest)); err != nil {
			return err
		}
		// Writers nearly always put an array into one block, whose doubles then need no copy.
		size := int(count) * e.extent.fixed
		if e.plain == format.KindDouble && seen == 0 && e.Rules.Excluded == nil && size < len(rest) && rest[size] == 0 {
			return t.StoreElements(&e.Elements, rest[:size])
		}
		seen += int(count)
		if b, err = t.appendElements(e, &one, int(count), rest); err != nil {
			return err
		}
	}
}

// appendElements appends the count elements at the start of b to the arena, and returns the bytes after them. one is
// where a single element is read.
func (t *target) appendElements(e *everyOp, one *target, count int, b []byte) (rest []byte, err error) {
	size := count * e.extent.fixed
	switch e.plain {
	case format.KindDouble:
		t.Out.Arena = append(t.Out.Arena, b[:size]...)
		return b[size:], nil
	case format.KindFloat:
		t.Out.Arena = appendFloats(t.Out.Arena, b[:size])
		return b[size:], nil
	case format.KindInt, format.KindLong, format.KindBoolean:
		t.Out.Arena, b, err = appendIntegers(t.Out.Arena, b, count, e.plain)
		return b, err
	}
	for range count {
		if b, err = one.call(e.program, b); err != nil {
			return nil, err
		}
		t.AppendElement(&e.Elements)
	}
	return b, nil
}

// appendFloats appends each float in b as an element.
func appendFloats(arena, b []byte) []byte {
	from := len(arena)
	arena = slices.Grow(arena, 2*len(b))[:from+2*len(b)]
	to := arena[from:]
	for ; len(b) >= 16 && len(to) >= 32; b, to = b[16:], to[32:] {
		binary.LittleEndian.PutUint64(to, math.Float64bits(floatAt(b, 0)))
		binary.LittleEndian.PutUint64(to[8:], math.Float64bits(floatAt(b, 4)))
		binary.LittleEndian.PutUint64(to[16:], math.Float64bits(floatAt(b, 8)))
		binary.LittleEndian.PutUint64(to[24:], math.Float64bits(floatAt(b, 12)))
	}
	for at := 0; at < len(b); at += 4 {
		binary.LittleEndian.PutUint64(to[2*at:], math.Float64bits(floatAt(b, at)))
	}
	return arena
}

// appendIntegers appends count ints, longs or booleans as elements, and returns the bytes after them.
func appendIntegers(arena, b []byte, count int, kind format.Kind) (_, rest []byte, err error) {
	arena = slices.Grow(arena, count*stream.NumberSize)
	for range count {
		var v int64
		if kind == format.KindBoolean {
			v, b, err = boolean(b)
		} else {
			v, b, err = integer(b, kind)
		}
		if err != nil {
			return arena, nil, err
		}
		arena = stream.AppendElementNumber(arena, float64(v))
	}
	return arena, b, nil
}
