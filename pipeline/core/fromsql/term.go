package fromsql

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// This file writes the parts of a translation, with the parentheses that they need.

// term is a translated part of an expression.
type term struct {
	text  string
	binds int // the precedence of its outermost operator
	kind  kind

	constant bool   // it is a number or a string that is written out
	value    string // of a constant string
	fraction bool   // SQL does not take it for an integer
	nonzero  bool   // it is never 0
}

// kind is what a term is known to be.
type kind int

const (
	unknown kind = iota // a field
	numeric
	textual
	condition
	null // SQL's NULL, which differs from aggrun's nil in comparisons
)

// The precedences of aggrun's operators. ?? cannot be mixed with other operators, so it always gets parentheses.
const (
	bindsChoice = iota
	bindsDefault
	bindsOr
	bindsAnd
	bindsComparison
	bindsSum
	bindsNot
	bindsProduct
	bindsSign
	bindsPower
	bindsValue
)

var nothing = term{text: "nil", binds: bindsValue}

// within returns the text of an operand that has to bind at least so tightly.
func (t term) within(least int) string {
	if t.binds < least {
		return "(" + t.text + ")"
	}
	return t.text
}

func numberOf(text string) term {
	v, _ := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64) // The planner reports a number that is not valid.
	return term{text: text, binds: bindsValue, kind: numeric, constant: true, fraction: strings.ContainsAny(text, ".eE"), nonzero: v != 0}
}

func stringOf(value string) term {
	return term{text: strconv.Quote(value), binds: bindsValue, kind: textual, constant: true, value: value}
}

// whole returns the value of a constant that is an integer.
func (t term) whole() (n int, ok bool) {
	n, err := strconv.Atoi(t.text)
	return n, err == nil
}

func infix(a term, operator string, b term, binds int, gives kind) term {
	left := binds
	if binds == bindsComparison || binds == bindsPower { // These do not group from the left.
		left++
	}
	return term{text: a.within(left) + " " + operator + " " + b.within(binds+1), binds: binds, kind: gives}
}

func compared(a term, operator string, b term) term {
	return infix(a, operator, b, bindsComparison, condition)
}

func both(a, b term) term {
	b.binds = flattened(b.binds, bindsAnd)
	return infix(a, "&&", b, bindsAnd, condition)
}

func either(a, b term) term {
	b.binds = flattened(b.binds, bindsOr)
	return infix(a, "||", b, bindsOr, condition)
}

// flattened spares the right operand of an associative operator its parentheses, if it has the same operator.
func flattened(binds, operator int) int {
	if binds == operator {
		return binds + 1
	}
	return binds
}

func negated(c term) term {
	return term{text: "!" + c.within(bindsValue), binds: bindsNot, kind: condition}
}

func choice(c, yes, no term) term {
	otherwise := no.within(bindsOr)
	if no.binds == bindsChoice {
		otherwise = no.text
	}
	return alike(c.within(bindsOr)+" ? "+yes.within(bindsOr)+" : "+otherwise, bindsChoice, yes, no)
}

// firstPresent is COALESCE.
func firstPresent(values ...term) term {
	values = slices.DeleteFunc(slices.Clone(values), func(t term) bool { return t.kind == null })
	if len(values) == 0 {
		return nothing
	}
	var texts []string
	for _, v := range values {
		texts = append(texts, v.within(bindsValue))
	}
	return alike(strings.Join(texts, " ?? "), bindsDefault, values...)
}

// alike returns a term that has one of several values.
func alike(text string, binds int, values ...term) term {
	t := term{text: text, binds: binds, fraction: true}
	for _, v := range values {
		if v.text != nothing.text {
			t.kind = cmp.Or(t.kind, v.kind)
			t.fraction = t.fraction && v.fraction
		}
	}
	return t
}

func call(name string, gives kind, args ...term) term {
	return term{text: name + "(" + listed(args) + ")", binds: bindsValue, kind: gives}
}

func listed(terms []term) string {
	texts := make([]string, len(terms))
	for i, t := range terms {
		texts[i] = t.text
	}
	return strings.Join(texts, ", ")
}
