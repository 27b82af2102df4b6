package fromsql

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads constants, names and CASE.

func (p *parser) value() term {
	t := p.take()
	switch {
	case t.kind == digits:
		return numberOf(t.text)
	case t.kind == singleQuoted:
		return p.sqlString(t)
	case t.kind == otherQuoted:
		return p.nameOrString(t)
	case t.is("("):
		inner := p.expression()
		p.expect(")")
		return inner
	case t.kind != word:
		return p.fail()
	case t.is("CASE") && slices.ContainsFunc(p.tokens[p.next:], func(t token) bool { return t.is("WHEN") }):
		return p.cases(t)
	case p.accept("("):
		return p.function(t)
	case t.is("NULL"):
		return term{text: nothing.text, binds: bindsValue, kind: null}
	case t.is("TRUE", "FALSE"):
		return term{text: strings.ToLower(t.text), binds: bindsValue, kind: condition}
	case t.is("CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME", "LOCALTIMESTAMP"):
		return p.refuse(t, t.text, "Expressions cannot read the clock. The event time of a record is $time.")
	case t.is("INTERVAL", "DATE", "TIMESTAMP") && p.peek().kind == singleQuoted:
		return p.refuse(t, t.text, `Times and intervals are numbers of seconds, as in epoch(at) > epoch("2026-01-31") + 3600.`)
	}
	return p.path(t.text)
}

// path reads the rest of a name such as a.b[3], which is written as in aggrun.
func (p *parser) path(text string) term {
	for p.peek().is(".", "[") {
		if p.accept(".") {
			text += "." + p.take().text
			continue
		}
		p.take()
		index := p.take()
		if index.kind == digits {
			p.note("Arrays are indexed from 0.")
		}
		text += "[" + index.text + "]"
		p.expect("]")
	}
	return term{text: text, binds: bindsValue}
}

func (p *parser) sqlString(t token) term {
	value := t.unquoted()
	if strings.Contains(value, "'") {
		p.habit(t, "'' in a string")
	}
	if strings.Contains(value, `\`) {
		p.note("A backslash in %s is taken as a plain character, as in standard SQL.", t.text)
	}
	return stringOf(value)
}

var plainName = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)

// nameOrString reads a text in double quotes or backticks.
func (p *parser) nameOrString(t token) term {
	if p.quotesNames() {
		p.note("%s is taken as the name of a field.", t.text)
		if !plainName.MatchString(t.unquoted()) {
			return p.path("$record[" + strconv.Quote(t.unquoted()) + "]")
		}
		return p.path(t.unquoted())
	}
	value, err := strconv.Unquote(t.text)
	if err != nil {
		return p.fail()
	}
	if plainName.MatchString(value) {
		p.note("Text in quotes is a string here, and not the name of a field.")
	}
	return stringOf(value)
}

// quotesNames reports whether the source uses double quotes and backticks as SQL does. It does unless they are its only
// quotes, and all stand where a constant usually does.
func (p *parser) quotesNames() bool {
	for i, t := range p.tokens {
		if t.kind == singleQuoted || t.kind == otherQuoted && !p.isPlaceOfConstant(i) {
			return true
		}
	}
	return false
}

// isPlaceOfConstant reports whether token i follows a comparison, or is a branch or a later argument.
func (p *parser) isPlaceOfConstant(i int) bool {
	if i > 1 && p.tokens[i-2].is("IN") {
		return true
	}
	return i > 0 && p.tokens[i-1].is("=", "==", "!=", "<>", "<", "<=", ">", ">=", ",", "[", "?", ":", "??", "||", "THEN", "ELSE",
		"LIKE", "ILIKE", "contains", "startsWith", "endsWith", "matches")
}

// cases reads both forms of CASE. Like CASE, the operator ? : takes a missing condition for false.
func (p *parser) cases(at token) term {
	p.habit(at, "CASE")
	var subject *term
	if !p.peek().is("WHEN") {
		t := p.expression()
		subject = &t
	}
	var conditions, values []term
	for p.peek().is("WHEN") {
		when := p.take()
		c := p.expression()
		if subject != nil {
			c = p.comparison(when, *subject, "==", c)
		}
		p.expect("THEN")
		conditions = append(conditions, c)
		values = append(values, p.expression())
	}
	result := nothing
	if p.accept("ELSE") {
		result = p.expression()
	}
	p.expect("END")
	for i, c := range slices.Backward(conditions) {
		result = p.bounded(choice(c, values[i], result))
	}
	return result
}
