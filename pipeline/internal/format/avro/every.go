package avro

import (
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
}

// every appends the operations that read all elements of an array. They consume no bytes.
func (c *compiler) every(ops []op, n *format.Type, w *format.Wanted) []op {
	for _, wanted := range w.Every {
		e := everyOp{Elements: wanted}
		e.program, e.extent = c.program(n.Item, e.Item), c.sizes[n.Item]
		e.doubles = n.Item.Kind == format.KindDouble && e.Form == stream.Number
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
		if b = rest; err != nil || count == 0 {
			t.EndElements(&e.Elements, from)
			return err
		}
		if err := e.extent.bound(count, seen, len(b)); err != nil {
			return err
		}
		if seen += int(count); e.doubles {
			t.Out.Arena, b = append(t.Out.Arena, b[:8*count]...), b[8*count:]
			continue
		}
		for range count {
			if b, err = one.call(e.program, b); err != nil {
				return err
			}
			t.AppendElement(&e.Elements)
		}
	}
}
