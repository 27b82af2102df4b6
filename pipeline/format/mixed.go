package format

import (
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reads unions of strings and numbers as strings, so that number(x) takes all of their values.

// reads reports whether a column can read n. Unlike forms, it lets Text take such unions, where the spec
// names the field.
func (n *Type) reads(c stream.Column) bool {
	if c.Form == stream.Entries {
		members := n.members()
		return len(members) > 0 && !slices.ContainsFunc(members, func(m *Type) bool { return !m.hasEntries() })
	}
	return n.forms().Has(c.Form) || c.Form == stream.Text && !c.Optional && n.mixed()
}

// mixed reports whether n is a union of a string and plain numbers.
func (n *Type) mixed() bool {
	members := n.members()
	others := &Type{Kind: KindUnion, Branches: slices.DeleteFunc(slices.Clone(members), func(m *Type) bool { return m.Class() == ClassText })}
	return len(others.Branches) < len(members) && others.Numeric()
}

// text returns the value for a column of strings. A number is written into the arena.
func (t *Cursor) text(v *Value) ([]byte, error) {
	from := len(t.Out.Arena)
	switch {
	case v.Class == ClassInteger:
		t.Out.Arena = strconv.AppendInt(t.Out.Arena, v.Integer, 10)
	case v.Class != ClassNumber:
		return v.bytes()
	case math.IsNaN(v.Number) || math.IsInf(v.Number, 0):
		return nil, nil
	default:
		t.Out.Arena = AppendJSONNumber(t.Out.Arena, v.Number)
	}
	return t.Out.Arena[from:len(t.Out.Arena):len(t.Out.Arena)], nil
}
