package fromsql

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// This file translates the patterns of LIKE and ILIKE.

func (p *parser) like(at token, x term, not string) term {
	pattern := p.concatenation()
	if !pattern.constant || pattern.kind != textual {
		return p.refuse(at, at.text+" with a computed pattern", "To compare with another field, use contains, startsWith or endsWith, as in path startsWith prefix.")
	}
	escape := rune(-1)
	if p.accept("ESCAPE") {
		escape, _ = utf8.DecodeRuneInString(p.escapeCharacter())
	} else if strings.Contains(pattern.value, `\`) {
		return p.refuse(at, at.text+" with a backslash", `Databases disagree about its meaning. Add ESCAPE '\' to get a translation, or use matches.`)
	}

	hasLetters := strings.ToLower(pattern.value) != strings.ToUpper(pattern.value)
	shape := shapeOf(pattern.value, escape)
	switch {
	case hasLetters && at.is("ILIKE"):
		x = call("lower", textual, x)
		shape.literal = strings.ToLower(shape.literal)
		shape.regex = strings.ToLower(shape.regex)
	case hasLetters:
		p.note("The comparison is case-sensitive, like PostgreSQL's LIKE but unlike MySQL's and SQLite's.")
	}
	return shape.appliedTo(x, not)
}

// escapeCharacter reads the string after ESCAPE.
func (p *parser) escapeCharacter() string {
	t := p.take()
	if t.kind != singleQuoted || utf8.RuneCountInString(t.unquoted()) != 1 {
		p.fail()
		return ""
	}
	return t.unquoted()
}

// likeShape is a pattern taken apart. 'ab%' is open at its end, and has the literal ab.
type likeShape struct {
	openStart, openEnd bool
	regex              string // of what lies between the open ends
	literal            string // the same as plain text, unless it has wildcards
	hasWildcards       bool
}

func shapeOf(pattern string, escape rune) (s likeShape) {
	isEscaped := false
	for _, c := range pattern {
		switch {
		case c == escape && !isEscaped:
			isEscaped = true
			continue
		case c == '%' && !isEscaped && s.regex == "":
			s.openStart = true
			continue
		case c == '%' && !isEscaped:
			s.openEnd = true
			continue
		case s.openEnd: // That % was not the end after all.
			s.regex += ".*"
			s.hasWildcards = true
			s.openEnd = false
		}
		if c == '_' && !isEscaped {
			s.regex += "."
			s.hasWildcards = true
		} else {
			s.regex += regexp.QuoteMeta(string(c))
			s.literal += string(c)
		}
		isEscaped = false
	}
	return s
}

func (s likeShape) appliedTo(x term, not string) term {
	switch {
	case s.hasWildcards:
		return compared(x, not+"matches", stringOf(s.anchored()))
	case s.openStart && s.openEnd:
		return compared(x, not+"contains", stringOf(s.literal))
	case s.openStart:
		return compared(x, not+"endsWith", stringOf(s.literal))
	case s.openEnd:
		return compared(x, not+"startsWith", stringOf(s.literal))
	case not != "":
		return compared(x, "!=", stringOf(s.literal))
	}
	return compared(x, "==", stringOf(s.literal))
}

// anchored returns the whole regular expression. Its flag lets the wildcards match line breaks, as those of LIKE do.
func (s likeShape) anchored() string {
	regex := s.regex
	if !s.openStart {
		regex = "^" + regex
	}
	if !s.openEnd {
		regex += "$"
	}
	return "(?s)" + regex
}
