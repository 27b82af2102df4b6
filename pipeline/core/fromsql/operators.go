package fromsql

import (
	"slices"
	"strconv"
)

// This file reads operators, with one function for each precedence of PostgreSQL, from the lowest to the highest.

func (p *parser) expression() term {
	t := p.disjunction()
	if p.accept("?") {
		yes := p.expression()
		p.expect(":")
		t = choice(t, yes, p.expression())
	}
	return p.bounded(t)
}

// bounded gives up on a term that is too long. Some translations repeat an operand, so nesting would double their size
// again and again.
func (p *parser) bounded(t term) term {
	if len(t.text) > maxBytes {
		return p.fail()
	}
	return t
}

func (p *parser) disjunction() term {
	t := p.conjunction()
	for p.keyword("or") || p.pipesAreOr && p.accept("||") {
		t = either(t, p.conjunction())
	}
	return t
}

func (p *parser) conjunction() term {
	t := p.negation()
	for p.keyword("and") || p.accept("&&") {
		t = both(t, p.negation())
	}
	return t
}

func (p *parser) negation() term {
	if p.keyword("not") {
		return negated(p.negation())
	}
	t := p.predicate()
	for p.peek().is("IS") {
		t = p.bounded(p.is(t))
	}
	return t
}

func (p *parser) concatenation() term {
	parts := []term{p.bitwise()}
	at := p.peek()
	for !p.pipesAreOr && p.accept("||") {
		parts = append(parts, p.bitwise())
	}
	if len(parts) == 1 {
		return parts[0]
	}
	if slices.ContainsFunc(parts, func(t term) bool { return t.kind == condition }) {
		return p.fail() // Nobody joins conditions, so the other reading is meant.
	}
	p.habit(at, "||")
	p.joinsText = p.joinsText || slices.ContainsFunc(parts, func(t term) bool { return t.kind == textual })
	p.note("In aggrun, || means or, and concat joins strings.")
	return call("concat", textual, parts...)
}

func (p *parser) sum() term {
	t := p.product()
	for p.peek().is("+", "-") {
		operator := p.take().text
		t = arithmetic(t, operator, p.product(), bindsSum)
	}
	return t
}

func (p *parser) product() term {
	t := p.signed()
	for p.peek().is("*", "/", "%") {
		operator := p.take().text
		right := p.signed()
		if operator == "/" && !t.fraction && !right.fraction {
			p.note("Division keeps the fraction, so 7 / 2 is 3.5; for integer division, write trunc(a / b).")
		}
		if operator == "/" && !right.nonzero {
			p.note("Division by zero gives infinity, and not NULL or an error.")
		}
		t = arithmetic(t, operator, right, bindsProduct)
	}
	return t
}

func arithmetic(a term, operator string, b term, binds int) term {
	t := infix(a, operator, b, binds, numeric)
	t.fraction = a.fraction || b.fraction
	if operator == "+" && (a.kind == textual || b.kind == textual) {
		t.kind = textual
	}
	return t
}

func (p *parser) signed() term {
	if p.accept("!") {
		return negated(p.signed())
	}
	if !p.peek().is("-", "+") {
		return p.power()
	}
	sign := p.take().text
	t := p.signed()
	if sign == "-" && t.binds == bindsPower {
		p.note("A power is computed before the minus sign, whereas PostgreSQL and DuckDB apply the sign first.")
	}
	t.constant = t.constant && t.binds == bindsValue
	t.text = sign + t.within(bindsValue)
	t.binds = bindsSign
	t.kind = numeric
	return t
}

func (p *parser) power() term {
	t := p.postfix()
	switch {
	case p.peek().is("^", "**"):
		p.take()
		return infix(t, "^", p.postfix(), bindsPower, numeric)
	case p.peek().is("??"):
		values := []term{t}
		for p.accept("??") {
			values = append(values, p.signed())
		}
		return firstPresent(values...)
	}
	return t
}

func (p *parser) postfix() term {
	t := p.value()
	for p.peek().is("::") {
		at := p.take()
		p.habit(at, "::")
		t = p.bounded(p.converted(at, t))
	}
	return t
}

// list reads expressions that are separated by commas, and the bracket that ends them.
func (p *parser) list(closing string) (all []term) {
	if p.accept(closing) {
		return nil
	}
	all = append(all, p.expression())
	for p.accept(",") {
		all = append(all, p.expression())
	}
	p.expect(closing)
	return all
}

func integerOf(n int) term { return numberOf(strconv.Itoa(n)) }
