package spec

// This file prints a line of text with a caret under one of its characters. It
// counts columns as a terminal does: a character takes none, one or two.

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/report/words"
)

const (
	indentation = "    "
	mostBefore  = 60 // columns of a line that are shown before the caret
	mostAfter   = 40
	tabWidth    = 8 // at most
	dots        = "..."
)

// shown is a line of a spec as an error message prints it, together with the line below it, whose caret points at the
// mistake.
type shown struct{ line, caret string }

func (s shown) String() string { return s.line + "\n" + s.caret }

// cut shows the line with a caret under its byte at offset. Leading white space is
// removed, and parts that are far from the caret are left out.
func cut(line string, offset int) shown {
	offset = max(0, min(offset, len(line)))
	start := min(offset, len(line)-len(strings.TrimLeft(line, " \t")))
	before, after := line[start:offset], strings.TrimRight(line[offset:], " \t")
	left := lastColumns(before, mostBefore)
	right := firstColumns(after, mostAfter)
	text, pad := indentation, indentation
	if left != before {
		text, pad = text+dots, pad+strings.Repeat(" ", len(dots))
	}
	text += printable(left + right)
	if right != after {
		text += dots
	}
	return shown{text, pad + blank(left) + "^"}
}

// lastColumns returns the end of text, at most so many columns wide.
func lastColumns(text string, most int) string {
	wide := 0
	for _, c := range text {
		wide += width(c)
	}
	for wide > most {
		c, size := utf8.DecodeRuneInString(text)
		wide -= width(c)
		text = text[size:]
	}
	return text
}

// firstColumns returns the start of text, at most so many columns wide.
func firstColumns(text string, most int) string {
	for at, c := range text {
		if most -= width(c); most < 0 {
			return text[:at]
		}
	}
	return text
}

// blank returns white space as wide as text. Tabs are kept, because the width of a
// tab depends on its column.
func blank(text string) string {
	var b strings.Builder
	for _, c := range text {
		if c == '\t' {
			b.WriteRune(c)
			continue
		}
		b.WriteString(strings.Repeat(" ", width(c)))
	}
	return b.String()
}

// printable returns text with ? in place of hidden characters. Unlike words.Line it keeps
// tabs, so that the caret is indented like the line above it.
func printable(text string) string {
	return strings.Map(func(c rune) rune {
		if c == '\t' || !words.Hidden(c) {
			return c
		}
		return '?'
	}, text)
}

// width returns the number of columns of c: none for a character that combines with
// the one before, two for a wide character of East Asia or an emoji.
func width(c rune) int {
	switch {
	case c == '\t':
		return tabWidth
	case c < 0x300:
		return 1
	case unicode.In(c, unicode.Mn, unicode.Me):
		return 0
	case 0xFF61 <= c && c <= 0xFFDC: // the narrow forms of wide characters
		return 1
	case unicode.In(c, unicode.Han, unicode.Hangul, unicode.Hiragana, unicode.Katakana, unicode.Bopomofo, unicode.Yi),
		0x3000 <= c && c <= 0x303E, 0xFF01 <= c && c <= 0xFFE6, 0x1F300 <= c && c <= 0x1FAFF:
		return 2
	}
	return 1
}
