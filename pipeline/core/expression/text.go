package expression

import (
	"math"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file implements string(x) and concat(a, b, ...), which write values of any type as text.

// concat lowers a call of string or concat.
func (l *lowering) concat(args []*node) *term {
	all := l.text(args[0])
	for _, arg := range args[1:] {
		all = apply(joined, all, l.text(arg))
	}
	return all
}

// text returns the term of n as text. A field is read as group_by reads it, so that its text does not depend on what
// else the expression does with it, and 7 and 7.0 have the same text.
func (l *lowering) text(n *node) *term {
	switch {
	case l.typ(n) == Value && l.tree.readsCalls():
		return apply(resultAsText, l.value(n))
	case l.exact && !l.tree.readsCalls() && l.choosesAmongFields(n):
		return apply(valueAsText, l.groupValue(n), l.lower(n, Float))
	case l.typ(n) == Text:
		return l.value(n)
	case l.typ(n) == Boolean:
		return apply(conditionAsText, l.value(n))
	case l.typ(n) == Value, l.exact && l.keepsRests(n):
		return apply(valueAsText, l.lower(n, Value), l.lower(n, Float))
	}
	return apply(numberAsText, l.value(n))
}

// readsCalls reports whether the names of the tree are results of aggregate functions.
func (t *Tree) readsCalls() bool { return len(t.names) > 0 && t.names[0].call >= 0 }

var (
	resultAsText    = of1(resultText)
	valueAsText     = of2(valueText)
	numberAsText    = of1(numberText)
	conditionAsText = of1(conditionText)
)

// valueText writes a Value. float is positive if its number is a float.
func valueText(encoded []byte, float float64) []byte {
	v := stream.GroupValue(encoded)
	switch {
	case v == nil:
		return nil
	case v.Type() == stream.KeyText:
		return v.Text()
	case v.Type() == stream.KeyNumber:
		return numberText(widenIf(v.Number(), float))
	}
	return v.AppendJSON(nil)
}

// resultText writes the Value of an aggregate function such as last. Its number is a double, so a large one has fewer
// digits than the integer that holds it.
func resultText(encoded []byte) []byte {
	if v := stream.GroupValue(encoded); v != nil && v.Type() == stream.KeyInteger {
		return numberText(v.Number())
	}
	return valueText(encoded, 0)
}

// numberText writes a number as the JSON sink does. Zero has no sign, because 0 and -0 are one group. JSON has no
// infinities, so they are written as in a record's key.
func numberText(x float64) []byte {
	switch size := math.Abs(x); {
	case x != x:
		return nil
	case x == 0:
		return []byte("0")
	case size < 1e-6 || size >= 1e21:
		return strconv.AppendFloat(nil, x, 'e', -1, 64)
	}
	return strconv.AppendFloat(nil, x, 'f', -1, 64)
}

func conditionText(x float64) []byte {
	if x != x {
		return nil
	}
	return strconv.AppendBool(nil, x == 1)
}
