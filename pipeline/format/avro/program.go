package avro

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// op is one operation on the bytes.
type op struct {
	code     opcode
	n        int // bytes; values; symbols; or the index of a program
	slot     int
	doubles  []read        // of opFixed
	floats   []read        // of opFixed
	keys     []read        // of opFixed: doubles for columns of the form Key
	span     int           // of opFixed: number of its span, from 1, if it is read for many records at once; else 0
	kinds    []format.Kind // of opNumber: the union's branches
	branches []branch      // of opUnion
	blocks   *blocks       // of opBlocks, opEntries and opCut
	leaf     *leaf         // of opValue, opPeek, opMissing and opObject
	every    *everyOp      // of opEvery
}

// blocks describes how an array or a map is read. An item is read if it is one of
// the elements. Otherwise it is skipped, by the program if its size is not fixed.
type blocks struct {
	item     extent
	kind     format.Kind // of the items of an array, if ints and longs should be skipped without their program
	program  int
	elements []element // in order
	entries  []entry   // of a map
}

// entry is an entry of a map that a program reads. If the map does not have it, its columns are
// missing.
type entry struct {
	key     string
	program int
	columns []format.Dest
}

// read is a number in a run of fixed bytes.
type read struct{ at, slot int }

// branch says how a branch of a union is read: fixed bytes are skipped, anything
// else is read by a program.
type branch struct{ fixed, program int }

// element is an array element that a program reads. If the array ends before it,
// its columns are missing.
type element struct {
	at, program int
	columns     []format.Dest
}

type opcode uint8

const (
	opFixed   opcode = iota // n bytes, in which doubles and floats are read
	opInts                  // skip n ints
	opLongs                 // skip n longs
	opStrings               // skip n strings or bytes
	opEnum                  // skip the index of one of n symbols
	opInt                   // read an int to slot
	opLong                  // read a long to slot
	opNumber                // read a union of plain numbers and null to slot
	opValue                 // read leaf
	opPeek                  // read leaf, and stay before it
	opMissing               // the columns of leaf are missing
	opUnion                 // read or skip a union
	opBlocks                // read or skip an array or map
	opEntries               // read entries of a map
	opCall                  // run program n
	opEvery                 // read all elements of an array, and stay before it
	opCut                   // find the elements of an array; n is their branch that is null
	opObject                // read all entries of a map or a record, and stay before it
)

// compiler collects programs: one for the record, and one for each type that is not
// compiled in line. So neither recursive types nor types that are used many times
// are unrolled.
type compiler struct {
	programs [][]op
	done     map[programKey]int
	sizes    sizes
	cut      *format.Wanted // the array whose elements are found; nil: none
	err      error
}

// programKey identifies a program: a type, and what is read of it, if anything.
type programKey struct {
	node   *format.Type
	wanted *format.Wanted
}

// read appends the operations that read what w wants of a value of type n.
func (c *compiler) read(ops []op, n *format.Type, w *format.Wanted) []op {
	switch ops = c.object(ops, n, w); {
	case w == nil:
		return c.skip(ops, n)
	case w.Columns != nil && w.Fields != nil: // a decimal that is a record, and its scale
		ops = append(ops, op{code: opPeek, leaf: newLeaf(n, w.Path, w.Columns)})
		return c.read(ops, n, &format.Wanted{Fields: w.Fields, Guard: w.Guard})
	case w.Columns != nil:
		return c.value(ops, n, w)
	case n.Kind == format.KindRecord:
		return c.record(ops, n, w)
	case n.Kind == format.KindUnion:
		return append(ops, c.union(n, w))
	case n.Kind == format.KindArray && w == c.cut:
		return append(ops, c.cutOp(n))
	case n.Kind == format.KindArray:
		return append(c.every(ops, n, w), c.items(n, w))
	case n.Kind == format.KindMap:
		return append(ops, c.entries(n, w))
	}
	return append(ops, op{code: opMissing, leaf: &leaf{columns: w.All()}}) // null
}

// record appends the operations of a record in line, so that its fixed fields join
// the run before them.
func (c *compiler) record(ops []op, n *format.Type, w *format.Wanted) []op {
	for _, f := range n.Fields {
		ops = c.read(ops, f.Type, w.Fields[f.Name])
	}
	absent := &format.Wanted{Fields: maps.Clone(w.Fields)}
	for _, f := range n.Fields {
		delete(absent.Fields, f.Name)
	}
	if columns := absent.All(); len(columns) > 0 {
		ops = append(ops, op{code: opMissing, leaf: &leaf{columns: columns}})
	}
	return ops
}

// value appends the operation that reads a value without members. Plain numbers,
// which are by far the most common, have operations of their own.
func (c *compiler) value(ops []op, n *format.Type, w *format.Wanted) []op {
	if n.Kind == format.KindDouble && n.Numeric() && !slices.ContainsFunc(w.Columns, func(c format.Dest) bool { return c.Form != stream.Number && c.Form != stream.Key }) {
		return double(ops, w.Columns)
	}
	if len(w.Columns) > 1 || w.Columns[0].Form != stream.Number || !n.Numeric() {
		return append(ops, op{code: opValue, leaf: newLeaf(n, w.Path, w.Columns)})
	}
	slot := w.Columns[0].Slot
	switch n.Kind {
	case format.KindUnion:
		o := op{code: opNumber, slot: slot}
		for _, b := range n.Branches {
			o.kinds = append(o.kinds, b.Kind)
		}
		return append(ops, o)
	case format.KindInt:
		return append(ops, op{code: opInt, slot: slot})
	case format.KindLong:
		return append(ops, op{code: opLong, slot: slot})
	}
	ops = fixed(ops, c.sizes[n].fixed)
	o := &ops[len(ops)-1]
	o.floats = append(o.floats, read{at: o.n - c.sizes[n].fixed, slot: slot})
	return ops
}

// double appends the reading of a double into columns of the forms Number and Key. last(x) has the
// latter, since x could be a string in another schema.
func double(ops []op, columns []format.Dest) []op {
	const size = 8
	ops = fixed(ops, size)
	o := &ops[len(ops)-1]
	for _, c := range columns {
		if r := (read{at: o.n - size, slot: c.Slot}); c.Form == stream.Key {
			o.keys = append(o.keys, r)
		} else {
			o.doubles = append(o.doubles, r)
		}
	}
	return ops
}

// union compiles a union. Each of its branches may hold what w wants.
func (c *compiler) union(n *format.Type, w *format.Wanted) op {
	o := op{code: opUnion, branches: make([]branch, len(n.Branches))}
	for i, b := range n.Branches {
		o.branches[i].fixed = c.sizes[b].fixed
		if c.sizes[b].fixed < 0 || w != nil {
			o.branches[i] = branch{fixed: -1, program: c.program(b, w)}
		}
	}
	return o
}

// items compiles an array. w may want some of its elements.
func (c *compiler) items(n *format.Type, w *format.Wanted) op {
	a := &blocks{item: c.sizes[n.Item], kind: n.Item.Kind}
	if a.item.fixed < 0 {
		a.program = c.program(n.Item, nil)
	}
	if w != nil {
		for _, at := range slices.Sorted(maps.Keys(w.Items)) {
			a.elements = append(a.elements, element{at: at, program: c.program(n.Item, w.Items[at]), columns: w.Items[at].All()})
		}
	}
	return op{code: opBlocks, blocks: a}
}

// entries compiles a map of which w wants some entries.
func (c *compiler) entries(n *format.Type, w *format.Wanted) op {
	m := &blocks{item: extent{min: 1 + c.sizes[n.Item].min, fixed: -1}, program: c.program(n.Item, nil)}
	for _, key := range slices.Sorted(maps.Keys(w.Fields)) {
		if len(m.entries) == maxEntries {
			c.err = fmt.Errorf("the spec reads more than %d entries of one map, which is not supported", maxEntries)
			break
		}
		m.entries = append(m.entries, entry{key: key, program: c.program(n.Item, w.Fields[key]), columns: w.Fields[key].All()})
	}
	return op{code: opEntries, blocks: m}
}

// program returns the index of the program that reads what w wants of n and skips
// the rest.
func (c *compiler) program(n *format.Type, w *format.Wanted) int {
	t := programKey{n, w}
	if i, ok := c.done[t]; ok {
		return i
	}
	i := len(c.programs)
	c.programs = append(c.programs, nil)
	c.done[t] = i
	var ops []op
	if w == nil && n.Kind == format.KindRecord {
		for _, f := range n.Fields {
			ops = c.skip(ops, f.Type)
		}
	} else {
		ops = c.read(ops, n, w)
	}
	c.programs[i] = ops
	return i
}
