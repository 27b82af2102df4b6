package fromsql

import (
	"regexp"
	"slices"
	"strings"
)

// This file splits a source into tokens.

type tokenKind int

const (
	end          tokenKind = iota
	word                   // a name or a keyword
	digits                 // a number
	singleQuoted           // a string of SQL
	otherQuoted            // in double quotes or backticks: a name in SQL, but a string in aggrun
	symbol
)

type token struct {
	kind   tokenKind
	text   string // as it is written, with its quotes
	offset int    // in bytes of the source
}

// is reports whether the token is one of the keywords, in any case, or one of the symbols.
func (t token) is(words ...string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(t.text, w) })
}

// unquoted returns the text between the quotes, in which a doubled quote stands for one.
func (t token) unquoted() string {
	quote := t.text[:1]
	return strings.ReplaceAll(t.text[1:len(t.text)-1], quote+quote, quote)
}

var shapes = []struct {
	kind    tokenKind
	pattern *regexp.Regexp
}{
	{word, regexp.MustCompile(`^[\pL_$][\pL\pN_]*`)},
	{digits, regexp.MustCompile(`^(0[xX][0-9a-fA-F_]+|0[bB][01_]+|([0-9][0-9_]*\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?)`)},
	{singleQuoted, regexp.MustCompile(`^'([^']|'')*'`)},
	{otherQuoted, regexp.MustCompile(`^("([^"\\]|\\.)*"|` + "`([^`]|``)*`)")},
	{symbol, regexp.MustCompile(`^(<>|!=|==|<=|>=|>>|\|\||&&|::|\?\?|\*\*|[-+*/%^&=<>!?:(),.\[\]])`)},
}

// tokenize returns the tokens of src, and then one for its end. It fails on a comment, and on text that is no token.
func tokenize(src string) (tokens []token, ok bool) {
	rest := src
	for {
		rest = strings.TrimLeft(rest, " \t\r\n")
		t := token{offset: len(src) - len(rest)}
		if rest == "" {
			return append(tokens, t), true
		}
		for _, shape := range shapes {
			if t.text = shape.pattern.FindString(rest); t.text != "" {
				t.kind = shape.kind
				break
			}
		}
		if t.kind == end || strings.HasPrefix(rest, "--") {
			return nil, false
		}
		tokens = append(tokens, t)
		rest = rest[len(t.text):]
	}
}
