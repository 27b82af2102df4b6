package avro

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file cuts an array into its elements, for within.

// array implements format.Array by programs that skip everything but that array.
type array struct{ decoder Decoder }

// cut is what opCut has found in a body.
type cut struct {
	elements [][]byte
	before   int    // how many of elements are not of this body
	from, to []byte // what is left of the body where the array begins, and where it ends
	found    bool
}

// Array implements format.Cutter.
func (encoding) Array(of *format.Type, path []format.Step) (format.Array, error) {
	c, root := newCompiler(of), &format.Wanted{}
	c.cut = root.Under(path)
	first := c.read(nil, of, root)
	c.programs[0] = first
	return &array{Decoder{programs: c.programs}}, c.err
}

// cutOp compiles the array that is cut.
func (c *compiler) cutOp(n *format.Type) op {
	null := slices.IndexFunc(n.Item.Branches, func(b *format.Type) bool { return b.Kind == format.KindNull })
	return op{code: opCut, n: null, blocks: &blocks{item: c.sizes[n.Item], program: c.program(n.Item, nil)}}
}

// cut reads the array at the start of b. null is the branch of its items that is null, or -1.
func (t *target) cut(a *blocks, null int, b []byte) ([]byte, error) {
	c := t.found
	c.elements, c.from, c.found = c.elements[:c.before], b, true // if a key of a map comes twice, the last value counts
	for seen := 0; ; {
		count, size, rest, err := block(b)
		if b, c.to = rest, rest; err != nil || count == 0 {
			return b, err
		}
		if err = a.item.bound(count, seen, len(b)); err != nil {
			return b, err
		}
		if seen += int(count); seen > format.MaxRows {
			return b, format.ErrTooMany
		}
		for range count {
			from := b
			if b, err = t.skipItems(a, 1, b); err != nil {
				return b, err
			}
			if branch, _ := long(from); null >= 0 && branch == int64(null) {
				c.elements = append(c.elements, nil)
			} else {
				c.elements = append(c.elements, from[:len(from)-len(b)])
			}
		}
		if size >= 0 && size != int64(len(rest)-len(b)) {
			return b, errBlock
		}
	}
}

func (a *array) find(dst [][]byte, body []byte) (c cut, err error) {
	c.elements, c.before = dst, len(dst)
	var out format.Output
	t := target{decoder: &a.decoder, Cursor: format.Cursor{Out: &out}, found: &c}
	if err = t.record(body); errors.Is(err, format.ErrTooMany) {
		err = format.ErrTooMany // the body fits its schema
	} else if err == nil && !c.found {
		err = format.ErrNothing
	}
	return c, err
}

// Elements implements format.Array.
func (a *array) Elements(dst [][]byte, body []byte) ([][]byte, error) {
	c, err := a.find(dst, body)
	return c.elements, err
}

// Replace implements format.Array.
func (a *array) Replace(body []byte, elements [][]byte) []byte {
	c, _ := a.find(nil, body)
	count := binary.AppendVarint(nil, int64(len(elements)))
	return slices.Concat(body[:len(body)-len(c.from)], count, slices.Concat(elements...), []byte{0}, c.to)
}
