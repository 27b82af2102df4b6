package avro

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file compiles the operations that skip values.

// skip appends the operations that skip a value of any type.
func (c *compiler) skip(ops []op, n *format.Type) []op {
	if c.sizes[n].fixed >= 0 {
		return fixed(ops, c.sizes[n].fixed)
	}
	switch n.Kind {
	case format.KindInt:
		return repeat(ops, opInts)
	case format.KindLong:
		return repeat(ops, opLongs)
	case format.KindBytes, format.KindString:
		return repeat(ops, opStrings)
	case format.KindEnum:
		return append(ops, op{code: opEnum, n: len(n.Symbols)})
	case format.KindUnion:
		return append(ops, c.union(n, nil))
	case format.KindRecord:
		if !flat(n) {
			return append(ops, op{code: opCall, n: c.program(n, nil)})
		}
		for _, f := range n.Fields {
			ops = c.skip(ops, f.Type)
		}
		return ops
	case format.KindMap:
		return append(ops, c.pairs(n))
	default:
		return append(ops, c.items(n, nil))
	}
}

// flat reports whether a record is skipped in line: it has few fields, and none of
// them contains others. So neither recursion nor use in many places makes a program
// long.
func flat(n *format.Type) bool {
	const few = 8
	nest := func(f format.Member) bool {
		k := f.Type.Kind
		return k == format.KindRecord || k == format.KindArray || k == format.KindMap || k == format.KindUnion
	}
	return len(n.Fields) <= few && !slices.ContainsFunc(n.Fields, nest)
}

// fixed appends n fixed bytes. They join the run before them if there is one.
func fixed(ops []op, n int) []op {
	if last := len(ops) - 1; last >= 0 && ops[last].code == opFixed {
		ops[last].n = min(ops[last].n+n, boundless)
		return ops
	}
	if n == 0 {
		return ops
	}
	return append(ops, op{code: opFixed, n: n})
}

// repeat appends one more value that is skipped by code.
func repeat(ops []op, code opcode) []op {
	if last := len(ops) - 1; last >= 0 && ops[last].code == code {
		ops[last].n++
		return ops
	}
	return append(ops, op{code: code, n: 1})
}

// pairs is items for a map: each of its items is a key and a value.
func (c *compiler) pairs(n *format.Type) op {
	m := &blocks{item: extent{min: 1 + c.sizes[n.Item].min, fixed: -1}, program: len(c.programs)}
	c.programs = append(c.programs, nil)
	c.programs[m.program] = c.skip([]op{{code: opStrings, n: 1}}, n.Item)
	return op{code: opBlocks, blocks: m}
}
