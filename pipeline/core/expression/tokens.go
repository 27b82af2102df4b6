package expression

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// This file splits a source into expr's tokens, to find where the parser failed.

// scanned is a source split into tokens.
type scanned struct {
	src     string
	offsets []int
	tokens  []lexer.Token // without the one for the end
	wrong   *file.Error   // where the scanner stopped
}

func scan(src string) *scanned {
	s := &scanned{src: src, offsets: offsets(src)}
	l := lexer.New()
	l.DisableIfOperator = true
	l.Reset(file.NewSource(src))
	for {
		t, err := l.Next()
		if errors.As(err, &s.wrong) || err != nil || t.Is(lexer.EOF) {
			return s
		}
		s.tokens = append(s.tokens, t)
	}
}

func (s *scanned) at(t lexer.Token) int { return s.offsets[min(t.From, len(s.offsets)-1)] }

func (s *scanned) end(t lexer.Token) int { return s.offsets[min(t.To, len(s.offsets)-1)] }

// next returns the start of the token in which the scanner stopped.
func (s *scanned) next() int {
	at := 0
	if n := len(s.tokens); n > 0 {
		at = s.end(s.tokens[n-1])
	}
	rest := strings.TrimLeft(s.src[at:], " \t\r\n")
	return min(len(s.src)-len(rest), max(len(s.src)-1, 0))
}

// word returns the word at the start of a text.
func word(text string) string {
	end := strings.IndexFunc(text, func(c rune) bool { return !strings.ContainsRune("._", c) && !alphanumeric(c) })
	if end <= 0 {
		end = len(text)
	}
	return text[:end]
}

func alphanumeric(c rune) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || c > 0x7f
}

// badNumber finds the number that the parser could not read.
func (s *scanned) badNumber() (lexer.Token, bool) {
	i := slices.IndexFunc(s.tokens, func(t lexer.Token) bool { return t.Is(lexer.Number) && outOfRange(t.Value) })
	if i < 0 {
		return lexer.Token{}, false
	}
	return s.tokens[i], true
}

// opened reports whether a closing bracket has a matching open one.
func (s *scanned) opened(i int) bool {
	open := s.brackets(i)
	return len(open) > 0 && closing[open[len(open)-1].Value] == s.tokens[i].Value
}

// brackets returns the brackets that are open before token i.
func (s *scanned) brackets(i int) (open []lexer.Token) {
	for _, t := range s.tokens[:i] {
		switch {
		case t.Is(lexer.Bracket, "(", "[", "{"):
			open = append(open, t)
		case t.Is(lexer.Bracket) && len(open) > 0:
			open = open[:len(open)-1]
		}
	}
	return open
}

// ends reports whether a value may end with a token, and starts whether one may
// begin with it.
func ends(t lexer.Token) bool {
	return t.Is(lexer.Identifier) || t.Is(lexer.Number) || t.Is(lexer.String) || t.Is(lexer.Bracket, ")", "]")
}

func starts(t lexer.Token) bool {
	return t.Is(lexer.Identifier) || t.Is(lexer.Number) || t.Is(lexer.String) || t.Is(lexer.Bracket, "(") || t.Is(lexer.Operator, "not", "!")
}

// shown returns a token as it is written in the source.
func (s *scanned) shown(i int) string {
	if i < 0 {
		return "it"
	}
	text := s.src[s.at(s.tokens[i]):s.end(s.tokens[i])]
	if len(text) > 40 {
		return "this text"
	}
	return text
}

// outOfRange reports whether expr refuses a number: an integer of more than 63
// bits, or a number beyond float64.
func outOfRange(literal string) bool {
	text := strings.ToLower(strings.ReplaceAll(literal, "_", ""))
	based := len(text) > 1 && text[0] == '0' && strings.ContainsRune("xob", rune(text[1]))
	if !based && strings.ContainsAny(text, ".e") {
		v, err := strconv.ParseFloat(text, 64)
		return err != nil || math.IsInf(v, 0)
	}
	base := 10
	if based {
		base = 0
	}
	_, err := strconv.ParseInt(text, base, 64)
	return err != nil
}
