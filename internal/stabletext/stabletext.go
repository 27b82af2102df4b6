// Package stabletext writes the texts whose hashes aggrun stores, so that they do not depend on the release of Go.
//
// The verb %q escapes every character that Go does not know, and a release of Go may know more of them. For example,
// Go 1.26 quotes the riyal sign as "\u20c1", and Go 1.27 leaves it as it is. A spec with that sign would get other
// hashes, and its open windows would look like those of another spec. This package therefore stays with Unicode 15,
// which the first releases of aggrun were built with.
package stabletext

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/rangetable"
)

var unicode15 = rangetable.Assigned("15.0.0")

// Knows reports whether Unicode 15 has a character.
func Knows(r rune) bool { return unicode.Is(unicode15, r) }

// Quote is like strconv.Quote.
func Quote(text string) string { return escapeNewer(strconv.Quote(text)) }

// Sprintf is like fmt.Sprintf.
func Sprintf(format string, args ...any) string {
	wrapped := make([]any, len(args))
	for i, arg := range args {
		wrapped[i] = argument{arg}
	}
	return fmt.Sprintf(format, wrapped...)
}

// Fprintf is like fmt.Fprintf, for a writer that cannot fail, such as a hash.
func Fprintf(to io.Writer, format string, args ...any) {
	_, _ = io.WriteString(to, Sprintf(format, args...))
}

// argument prints a value as fmt does, except for the newer characters under %q. Escaping them in the finished text
// would not do, because other verbs have always left them alone.
type argument struct{ value any }

// Format implements fmt.Formatter.
func (a argument) Format(to fmt.State, verb rune) {
	text := fmt.Sprintf(fmt.FormatString(to, verb), a.value)
	if verb == 'q' {
		text = escapeNewer(text)
	}
	_, _ = io.WriteString(to, text) // It writes to memory.
}

// escapeNewer escapes the characters of a quoted text that Unicode 15 does not have.
func escapeNewer(quoted string) string {
	var b strings.Builder
	for _, r := range quoted {
		if Knows(r) {
			b.WriteRune(r)
			continue
		}
		escaped := strconv.QuoteRuneToASCII(r)
		b.WriteString(strings.Trim(escaped, "'"))
	}
	return b.String()
}
