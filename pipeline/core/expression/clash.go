package expression

import (
	"fmt"
	"slices"
	"strings"
)

// This file writes the messages about types.

// clash says that n does not have the type that by takes. For a field, it names the
// place that gave the field its other type.
func (c *inference) clash(by, n *node, t Type) string {
	k := c.of(n)
	if n.op == opRead && !k.known && !k.flag && k.why != nil && k.why != by {
		return fmt.Sprintf("%s is used as %s here, but as %s in %s. A field must have the same type throughout an expression%s",
			c.shown(n), t, k.typ, c.shown(k.why), asNumber(k.typ, t, c.shown(n)))
	}
	is := k.typ
	if k.flag {
		is = Boolean
	}
	also := advice(is, t) + c.keyAdvice(n, t)
	if by != nil && (by.op == opSubtract || by.op == opMinus) && c.isHeaderText(n) {
		also += `. If the name of the header contains a dash, write it like $header["device-id"]`
	}
	return fmt.Sprintf("%s, but %s is %s%s", c.taker(by, t), c.shown(n), is, also)
}

// keyAdvice says how to read a numeric key, if n is $key as a string and the other type is a number.
func (c *inference) keyAdvice(n *node, other Type) string {
	isKey := n.op == opRead && c.tree.names[n.name].path == "$key"
	if !isKey || c.of(n).typ != Text || other != Number {
		return ""
	}
	return ". For a numeric key, write `$key.value`, or set key to int32 or int64 in the source if the keys are written " +
		"by Kafka's integer serializers"
}

// isHeaderText reports whether n is a header, or a string that is made from one.
func (c *inference) isHeaderText(n *node) bool {
	isHeader := n.op == opRead && strings.HasPrefix(c.tree.names[n.name].path, header+".")
	return c.of(n).typ == Text && (isHeader || slices.ContainsFunc(n.args, c.isHeaderText))
}

// asNumber says how a name can be both a string and a number.
func asNumber(a, b Type, name string) string {
	if a == Text && b == Number || a == Number && b == Text {
		return fmt.Sprintf("; write `number(%s)` where you need a number, or `epoch(%[1]s)` if it holds times", name)
	}
	return ""
}

// taker names what takes the type t.
func (c *inference) taker(by *node, t Type) string {
	switch {
	case by != nil && by.op == opCall:
		return fmt.Sprintf("%s takes %s", by.fn.name, t)
	case by != nil && by.op == opChoose:
		return "the part before ? must be a condition"
	case by != nil:
		return fmt.Sprintf("%s takes %s", symbols[by.op].text, t.several())
	case c.tree.call != nil:
		return fmt.Sprintf("%s takes %s", c.tree.call.Function.Name, t)
	}
	return fmt.Sprintf("expected %s", t)
}

func (t Type) several() string {
	return [...]string{"anything", "numbers", "conditions", "strings"}[t]
}

// advice says how to get from one type to another.
func advice(is, want Type) string {
	switch {
	case is == Number && want == Boolean:
		return "; use a comparison, such as x > 0"
	case is == Boolean && want == Number:
		return "; convert it to a number, as in condition ? 1 : 0"
	case is == Text && want == Number:
		return "; convert it with number(s), or with epoch(s) if it holds a time"
	}
	return ""
}

// unlike says that two arguments of n have different types.
func (c *inference) unlike(n, x, y *node) string {
	what := symbols[n.op].text + " compares values of the same type"
	switch n.op {
	case opAdd:
		what = "+ adds numbers or joins strings"
	case opChoose:
		what = "both values of ? : must have the same type"
	case opElse:
		what = "both sides of ?? must have the same type"
	case opIn:
		what = "in compares values of the same type"
	}
	also := ""
	if x.op == opNot {
		also = fmt.Sprintf(". The operator %s applies only to the next value, so put parentheses around the comparison",
			symbols[opNot].text)
	}
	ofX, ofY := c.of(x).typ, c.of(y).typ
	also += c.keyAdvice(x, ofY) + c.keyAdvice(y, ofX)
	if c.isHeaderText(x) && ofY == Number || c.isHeaderText(y) && ofX == Number {
		also += ". Use `number(s)` to convert a header to a number"
	}
	return fmt.Sprintf("%s, but %s is %s and %s is %s%s", what, c.shown(x), ofX, c.shown(y), ofY, also)
}

// shown returns a part of the expression for messages.
func (c *inference) shown(n *node) string {
	text := []rune(c.tree.text(n))
	if len(text) > 40 {
		return string(text[:39]) + "…"
	}
	return string(text)
}
