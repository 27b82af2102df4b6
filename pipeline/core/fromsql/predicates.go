package fromsql

import (
	"slices"
	"strings"
)

// This file reads comparisons, IN, BETWEEN and IS.

// comparisons maps the operators of both languages to aggrun's.
var comparisons = map[string]string{"=": "==", "<>": "!=", "==": "==", "!=": "!=", "<": "<", "<=": "<=", ">": ">", ">=": ">="}

// stringOperators are aggrun's own.
var stringOperators = []string{"contains", "startsWith", "endsWith", "matches"}

func (p *parser) predicate() term {
	left := p.concatenation()
	at := p.peek()
	if operator, ok := comparisons[at.text]; ok {
		p.take()
		if operator != at.text {
			p.habit(at, at.text)
		}
		return p.comparison(at, left, operator, p.concatenation())
	}

	not := ""
	if p.keyword("not") {
		not = "not "
	}
	name := strings.ToUpper(not + p.peek().text)
	switch {
	case p.accept("in", "["):
		return among(left, not, p.list("]"))
	case p.accept("IN", "("):
		p.habit(at, name+" (...)")
		return p.in(at, left, not)
	case p.accept("BETWEEN"):
		p.habit(at, name)
		return p.between(at, left, not)
	case p.peek().is("LIKE", "ILIKE"):
		p.habit(at, name)
		return p.like(p.take(), left, not)
	case slices.Contains(stringOperators, p.peek().text):
		operator := not + p.take().text
		return compared(left, operator, p.concatenation())
	case not != "":
		return p.fail()
	}
	return left
}

func (p *parser) comparison(at token, a term, operator string, b term) term {
	if a.kind == null || b.kind == null {
		return p.refuse(at, "a comparison with NULL", "In SQL it is never true. To test for a missing value, write x == nil or x != nil.")
	}
	return compared(a, operator, b)
}

func among(x term, not string, constants []term) term {
	return compared(x, not+"in", term{text: "[" + listed(constants) + "]", binds: bindsValue})
}

// in reads the list of IN. aggrun's own lists can only hold constants.
func (p *parser) in(at token, x term, not string) term {
	if p.peek().is("SELECT") {
		return p.refuse(at, "a subquery", "To keep the records that have a row in a table, use source.lookup.")
	}
	values := p.list(")")
	if !slices.ContainsFunc(values, func(t term) bool { return !t.constant }) {
		return among(x, not, values)
	}
	found := p.comparison(at, x, "==", values[0])
	for _, v := range values[1:] {
		found = p.bounded(either(found, p.comparison(at, x, "==", v)))
	}
	if not != "" {
		return negated(found)
	}
	return found
}

func (p *parser) between(at token, x term, not string) term {
	low := p.concatenation()
	p.expect("AND")
	high := p.concatenation()
	if not != "" {
		return either(p.comparison(at, x, "<", low), p.comparison(at, x, ">", high))
	}
	return both(p.comparison(at, x, ">=", low), p.comparison(at, x, "<=", high))
}

// is reads IS [NOT] NULL, TRUE, FALSE or DISTINCT FROM. None of them is ever missing.
func (p *parser) is(x term) term {
	at := p.take()
	name := "IS "
	isNegated := p.accept("NOT")
	if isNegated {
		name = "IS NOT "
	}
	p.habit(at, name+strings.ToUpper(p.peek().text))

	no := term{text: "false", binds: bindsValue, kind: condition}
	var holds term
	switch {
	case p.accept("NULL"):
		if isNegated {
			return compared(x, "!=", nothing)
		}
		return compared(x, "==", nothing)
	case p.accept("TRUE"):
		holds = firstPresent(x, no)
	case p.accept("FALSE"):
		holds = firstPresent(negated(x), no)
	case p.accept("DISTINCT", "FROM"):
		y := p.concatenation()
		holds = firstPresent(compared(x, "!=", y), either(compared(x, "!=", nothing), compared(y, "!=", nothing)))
		if y.kind == null {
			holds = compared(x, "!=", nothing)
		}
	default:
		return p.fail()
	}
	if isNegated {
		return negated(holds)
	}
	return holds
}
