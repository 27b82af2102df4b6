package words

import (
	"strconv"
	"strings"
	"unicode"
)

// Names of topics and fields, values of records and errors of brokers are written by others. This file
// keeps such text from moving the cursor of a terminal, changing its colours or forging a line of a log.

// Hidden reports whether r acts on the text around it instead of being seen: a control character, a line
// break, a mark of direction, a space without width. The two joiners do not count, because Persian and
// emoji are spelled with them.
func Hidden(r rune) bool {
	return r != '\u200c' && r != '\u200d' && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Noncharacter_Code_Point)
}

// LooksLikeNothing reports whether a user cannot see c, or takes it for a plain
// space. Text copied from a web page often has such characters.
func LooksLikeNothing(c rune) bool {
	return c != ' ' && (unicode.IsSpace(c) || unicode.Is(unicode.Cf, c))
}

// Line returns text as one line. Tabs and line breaks become spaces, and other hidden characters U+FFFD.
func Line(text string) string { return strings.ReplaceAll(Lines(text), "\n", " ") }

// Lines is like Line, but keeps line breaks.
func Lines(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
			return ' '
		case r != '\n' && Hidden(r):
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// Escaped writes hidden characters as Go does, such as \n. It is for a reader who has to type the text.
func Escaped(text string) string {
	var b strings.Builder
	for _, r := range strings.ToValidUTF8(text, "\ufffd") {
		if Hidden(r) {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
