package otlp

import (
	"fmt"
	"unicode/utf8"
)

// OTLP requires its strings to be UTF-8, but the collector passes on others, such as a file name in Latin-1 or a value
// that was cut off within a character. One batch holds the metrics of many services, so it must not be lost for that.

// escapeInvalid returns JSON text in which each byte that is not UTF-8 is spelt out, so that a string reads caf\xe9. A
// replacement character would merge series that differ only in such bytes, and so mix up their counters.
func escapeInvalid(text []byte) []byte {
	if utf8.Valid(text) {
		return text
	}
	var escaped []byte
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			escaped = fmt.Appendf(escaped, `\\x%02x`, text[0])
		} else {
			escaped = append(escaped, text[:size]...)
		}
		text = text[size:]
	}
	return escaped
}
