package format

import (
	"fmt"
	"unicode/utf8"
)

// This file has what several text formats need for escaped characters.

// ClosingQuote returns the place of the quote that ends a string whose content begins at i, or len(text).
func ClosingQuote(text []byte, i int) int {
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return min(i, len(text))
}

// EscapeInvalid spells out each byte that is not UTF-8 as a prefix and two hexadecimal digits, as in caf\xe9. Anybody can
// put such bytes into a log, for example with a user name, and the record must be counted all the same. A replacement
// character would merge the groups and the series that differ only in such bytes.
func EscapeInvalid(text []byte, prefix string) []byte {
	if utf8.Valid(text) {
		return text
	}
	var escaped []byte
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			escaped = fmt.Appendf(escaped, "%s%02x", prefix, text[0])
		} else {
			escaped = append(escaped, text[:size]...)
		}
		text = text[size:]
	}
	return escaped
}
