package expression

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// This file describes in plain words what expr's parser could not read.

// syntaxError rewrites the parser's error. The parser reports only one.
func syntaxError(src string, err error) *Error {
	var e *file.Error
	if !errors.As(err, &e) {
		return &Error{Msg: "the expression cannot be parsed"}
	}
	s := scan(src)
	at := s.offsets[min(max(e.From, 0), len(s.offsets)-1)]
	if strings.Contains(e.Message, "maximum allowed nodes") {
		return &Error{Offset: at, Msg: tooMany}
	}
	if replaced := s.replacedCall(); replaced != nil {
		return replaced
	}
	if s.wrong != nil {
		return s.lexical(s.wrong)
	}
	if strings.HasPrefix(e.Message, "Operator (") {
		return &Error{Offset: at, Msg: "?? needs parentheses when it is combined with another operator; write `(a ?? b) + c` or `a ?? (b + c)`"}
	}
	if t, ok := s.badNumber(); ok && strings.Contains(e.Message, "literal") {
		return &Error{Offset: s.at(t), Msg: fmt.Sprintf("%s is not a valid 64-bit number. "+
			"The maximum is 1.8e308, and numbers above 9.2e18 must be written with an exponent", t.Value)}
	}
	if strings.HasPrefix(e.Message, "expected name") {
		return s.nameless(at)
	}
	if strings.Contains(e.Message, "token EOF") || strings.HasPrefix(e.Message, "unexpected end") {
		return s.unfinished()
	}
	return s.unexpected(at)
}

// groupInSQL matches a string in quotes whose first escape sequence is a group, as SQL writes it in a replacement.
var groupInSQL = regexp.MustCompile(`^["'][^"'\\]*\\[0-9]`)

// lexical explains text that is not a token.
func (s *scanned) lexical(e *file.Error) *Error {
	at := s.offsets[min(max(e.From, 0), len(s.offsets)-1)]
	begin := s.next()
	switch {
	case strings.HasPrefix(e.Message, "literal not terminated"):
		return &Error{Offset: begin, Msg: fmt.Sprintf("this string is never closed; add a closing %c",
			rune(s.src[min(begin, len(s.src)-1)]))}
	case strings.HasPrefix(e.Message, "bad number"):
		return &Error{Offset: begin, Msg: fmt.Sprintf("%s is neither a number nor a name; a name begins with a letter or _", word(s.src[begin:]))}
	case strings.Contains(s.src, "replace_regex") && groupInSQL.MatchString(s.src[begin:]):
		return &Error{Offset: begin, Msg: `a backslash cannot stand for a group; write $1 instead of \1`}
	case strings.HasPrefix(e.Message, "invalid char escape"), strings.HasPrefix(e.Message, "unable to unescape"):
		return &Error{Offset: at, Msg: "unknown escape sequence in a string; " +
			"use \\\\, \\\", \\', \\n, \\t or \\u263a, or put the string between backticks, where \\ is a plain character"}
	}
	if at < len(s.src) {
		return &Error{Offset: at, Msg: fmt.Sprintf("unexpected %c", []rune(s.src[at:])[0])}
	}
	return &Error{Offset: at, Msg: "the expression cannot be parsed"}
}

// unexpected explains a token that is not allowed where it is.
func (s *scanned) unexpected(at int) *Error {
	i := slices.IndexFunc(s.tokens, func(t lexer.Token) bool { return s.at(t) >= at })
	if i < 0 {
		return s.unfinished()
	}
	for first := max(0, i-1); first <= i; first++ {
		if hint, ok := s.hint(first, i); ok {
			return &Error{Offset: s.at(s.tokens[first]), Msg: hint}
		}
	}
	t := s.tokens[i]
	switch {
	case i > 0 && s.tokens[i-1].Is(lexer.Identifier, "if"):
		return &Error{Offset: s.at(s.tokens[i-1]), Msg: "if is not supported; use condition ? a : b"}
	case i > 1 && t.Is(lexer.Operator, "*") && s.tokens[i-1].Is(lexer.Bracket, "(") && s.tokens[i-2].Is(lexer.Identifier):
		return &Error{Offset: s.at(t), Msg: "* is not a field name; use `count()` for the number of records, " +
			"or a function of a field, such as `count(value0)`"}
	case t.Is(lexer.Bracket, ")", "]", "}") && !s.opened(i):
		return &Error{Offset: s.at(t), Msg: fmt.Sprintf("this %s has no matching opening bracket", t.Value)}
	case i > 0 && ends(s.tokens[i-1]) && starts(t):
		return &Error{Offset: s.at(t), Msg: fmt.Sprintf("unexpected %s after %s; expected an operator between them",
			s.shown(i), s.shown(i-1))}
	case i == 0 || !ends(s.tokens[i-1]):
		return &Error{Offset: s.at(t), Msg: fmt.Sprintf("unexpected %s; expected a value here", s.shown(i))}
	}
	return &Error{Offset: s.at(t), Msg: fmt.Sprintf("unexpected %s after %s", s.shown(i), s.shown(i-1))}
}

// unfinished explains a source that ends too early.
func (s *scanned) unfinished() *Error {
	n := len(s.tokens)
	open := s.brackets(n)
	if len(open) > 0 && ends(s.tokens[n-1]) {
		last := open[len(open)-1]
		return &Error{Offset: s.at(last), Msg: fmt.Sprintf("this %s is never closed; add a closing %s", last.Value, closing[last.Value])}
	}
	if n == 0 {
		return &Error{Offset: 0, Msg: "the expression is empty; write one such as value0 > 3"}
	}
	if i := slices.IndexFunc(s.tokens, func(t lexer.Token) bool { return hints[t.Value] != "" && t.Is(lexer.Operator, "let", "#") }); i >= 0 {
		return s.unexpected(s.at(s.tokens[i]))
	}
	if s.tokens[n-1].Is(lexer.Operator, ".", "?.") {
		return s.nameless(len(s.src))
	}
	return &Error{Offset: s.end(s.tokens[n-1]), Msg: "the expression is incomplete; " + s.wanted(n-1)}
}

// wanted says what could follow the last token.
func (s *scanned) wanted(i int) string {
	is := func(t lexer.Token, what string) bool { return t.Is(lexer.Operator, what) }
	switch {
	case !ends(s.tokens[i]):
		return "expected a value after " + s.shown(i)
	case i > 0 && is(s.tokens[i-1], "|"):
		return fmt.Sprintf("expected %s(), because | passes a value to a function", s.shown(i))
	case slices.ContainsFunc(s.tokens, func(t lexer.Token) bool { return is(t, "?") }):
		return "expected : and the value to use if the condition is false"
	}
	return "expected more after " + s.shown(i)
}

// nameless explains a . without a name after it.
func (s *scanned) nameless(at int) *Error {
	for i := len(s.tokens) - 1; i >= 0; i-- {
		if t := s.tokens[i]; t.Is(lexer.Operator, ".", "?.") && s.at(t) <= at {
			return &Error{Offset: s.end(t), Msg: fmt.Sprintf("expected a field name after this %s, as in a.b", t.Value)}
		}
	}
	return s.unexpected(at)
}

// hint explains a spelling from other languages. It looks at the token first alone
// if that is the unexpected one, or together with the token that touches it.
func (s *scanned) hint(first, unexpected int) (hint string, ok bool) {
	t := s.tokens[first]
	if first+1 < len(s.tokens) && s.tokens[first+1].From == t.To && t.Is(lexer.Operator) {
		if hint, ok = hints[t.Value+s.tokens[first+1].Value]; ok {
			return hint, true
		}
	}
	hint, ok = hints[t.Value]
	return hint, ok && first == unexpected && t.Kind != lexer.String
}

// hints explain what other languages have and this one does not.
var hints = map[string]string{
	"=":   "= is not supported; use == to compare",
	"=>":  "=> is not supported; use >= to compare",
	"=<":  "=< is not supported; use <= to compare",
	"<>":  "<> is not supported; use !=",
	"&":   "& is not supported; use && to combine conditions, or `floor(x / 4) % 2 != 0` to test the bit with the value 4",
	"|":   "| passes a value to a function, as in x | abs(); use || to combine conditions",
	";":   "a second expression begins here, but only one is allowed",
	"{":   "braces are not supported; use condition ? a : b to choose between values",
	"#":   "# is not supported, because expressions cannot loop over arrays",
	"..":  "ranges are not supported; use comparisons, as in 1 <= x <= 5",
	"AND": "AND is not supported in capitals; use && to combine conditions",
	"OR":  "OR is not supported in capitals; use || to combine conditions",
	"let": "let is not supported; define a field under derive, or repeat the expression",
}

var closing = map[string]string{"(": ")", "[": "]", "{": "}"}
