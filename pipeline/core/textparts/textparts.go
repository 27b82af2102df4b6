// Package textparts takes lines of text apart, for the functions split, word, csv, logfmt, json and duration of expressions.
//
// A result is nil if the line has no such part, and empty if the part is empty. The parsers do not guess, so a part that
// was cut off is missing too. They run for every record, on text that anybody may have written. Each therefore takes
// time in proportion to the line, and returns a slice of the line unless it has to replace escapes.
package textparts

import "bytes"

// withoutBOM removes the byte order mark with which the first line of a file may begin.
func withoutBOM(line []byte) []byte { return bytes.TrimPrefix(line, []byte("\ufeff")) }

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\t' || c == '\r' || c == '\n') }

// skipSpaces returns s from its first byte that is not white space.
func skipSpaces(s []byte) []byte {
	i := 0
	for i < len(s) && isSpace(s[i]) {
		i++
	}
	return s[i:]
}

// cutAtSpace splits s before its first white space.
func cutAtSpace(s []byte) (before, rest []byte) {
	i := 0
	for i < len(s) && !isSpace(s[i]) {
		i++
	}
	return s[:i], s[i:]
}

// cutDigits splits s after the digits with which it begins.
func cutDigits(s []byte) (digits, rest []byte) {
	i := 0
	for i < len(s) && s[i]-'0' < 10 {
		i++
	}
	return s[:i], s[i:]
}

func startsWith(s []byte, c byte) bool { return len(s) > 0 && s[0] == c }
