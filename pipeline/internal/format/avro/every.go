package avro

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// This file reads the columns of all elements of an array (stream.Every). Each column takes a pass
// of its own over the array. An element is read like a record of one field, and then appended.

// everyOp says how a column of all elements is read.
type everyOp struct {
	format.Elements
	program int    // that reads an element
	extent  extent // of an element
	doubles bool   // the elements are already written as the column has them
	floats  bool   // they are floats, and the column has numbers
}

// every appends the operations that read all elements of an array. They consume no bytes.
func (c *compiler) every(ops []op, n *format.Type, w *format.Wanted) []op {
	for _, wanted := range w.Every {
		e := everyOp{Elements: wanted}
		e.program, e.extent = c.program(n.Item, e.Item), c.sizes[n.Item]
		e.doubles = n.Item.Kind == format.KindDouble && e.Form == stream.Number
		e.floats = n.Item.Kind == format.KindFloat && e.Form == stream.Number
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
		if e.doubles && seen == 0 && format.RulesOf(&e.Elements).Excluded == nil && size < len(rest) && rest[size] == 0 {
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
	switch {
	case e.doubles:
		t.Out.Arena = append(t.Out.Arena, b[:size]...)
		return b[size:], nil
	case e.floats:
		arena := slices.Grow(t.Out.Arena, count*stream.NumberSize)
		for at := 0; at < size; at += e.extent.fixed {
			arena = stream.AppendElementNumber(arena, float64(math.Float32frombits(binary.LittleEndian.Uint32(b[at:]))))
		}
		t.Out.Arena = arena
		return b[size:], nil
	}
	for range count {
		if b, err = one.call(e.program, b); err != nil {
			return nil, err
		}
		t.AppendElement(&e.Elements)
	}
	return b, nil
}
