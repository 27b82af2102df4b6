package codec

import (
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file reads unions of strings and numbers as strings, so that number(x) takes all of their values.

// reads reports whether a column can read n. Unlike forms, it lets Text take such unions, where the spec
// names the field.
func (n *node) reads(c stream.Column) bool {
	return n.forms().Has(c.Form) || c.Form == stream.Text && !c.Optional && n.mixed()
}

// mixed reports whether n is a union of a string and plain numbers.
func (n *node) mixed() bool {
	members := n.members()
	others := &node{kind: kindUnion, branches: slices.DeleteFunc(slices.Clone(members), func(m *node) bool { return m.class() == classText })}
	return len(others.branches) < len(members) && others.numeric()
}

// text returns the value for a column of strings. A number is written into the arena.
func (t *target) text(v *value) ([]byte, error) {
	from := len(t.out.arena)
	switch {
	case v.class == classInteger:
		t.out.arena = strconv.AppendInt(t.out.arena, v.integer, 10)
	case v.class != classNumber:
		return v.bytes()
	case math.IsNaN(v.number) || math.IsInf(v.number, 0):
		return nil, nil
	default:
		t.out.arena = appendJSONNumber(t.out.arena, v.number)
	}
	return t.out.arena[from:len(t.out.arena):len(t.out.arena)], nil
}
