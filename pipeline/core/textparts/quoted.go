package textparts

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// This file reads strings in double quotes, in which a backslash begins an escape.

// cutQuoted splits s, which begins with a quote, into what the quotes enclose and what follows them. Both are nil if
// the quote is never closed.
func cutQuoted(s []byte) (inside, rest []byte) {
	for end := 0; ; {
		distance := bytes.IndexByte(s[end+1:], '"')
		if distance < 0 {
			return nil, nil
		}
		end += 1 + distance
		backslashes := 0
		for s[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return s[1:end], s[end+1:]
		}
	}
}

// unescaped replaces the escapes of JSON and of Go, since loggers quote in either way. Any other backslash is kept.
func unescaped(s []byte) []byte {
	if bytes.IndexByte(s, '\\') < 0 {
		return s
	}
	out := make([]byte, 0, len(s))
	for {
		i := bytes.IndexByte(s, '\\')
		if i < 0 {
			return append(out, s...)
		}
		out = append(out, s[:i]...)
		out, s = appendEscape(out, s[i:])
	}
}

// appendEscape appends the meaning of the escape with which s begins, and also returns what follows the escape.
func appendEscape(out, s []byte) (longer, rest []byte) {
	if unit, ok := codeUnit(s); ok {
		rest = s[codeUnitSize:]
		next, _ := codeUnit(rest)
		if pair := utf16.DecodeRune(unit, next); pair != utf8.RuneError {
			return utf8.AppendRune(out, pair), rest[codeUnitSize:]
		}
		return utf8.AppendRune(out, unit), rest
	}
	if startsWith(s[1:], '/') {
		return append(out, '/'), s[2:]
	}
	head := s[:min(len(s), len(`\U0010ffff`))]
	c, isRune, tail, err := strconv.UnquoteChar(string(head), '"')
	// Strings must stay UTF-8, so an escape such as \xe9 is kept. The text format writes such bytes in the same way.
	isRawByte := !isRune && c >= utf8.RuneSelf
	if err != nil || isRawByte {
		return append(out, '\\'), s[1:]
	}
	return utf8.AppendRune(out, c), s[len(head)-len(tail):]
}

const codeUnitSize = len(`\uXXXX`)

// codeUnit reads the escape of a UTF-16 code unit, if s begins with one.
func codeUnit(s []byte) (unit rune, ok bool) {
	if len(s) < codeUnitSize || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(s[2:codeUnitSize]), 16, 16)
	return rune(n), err == nil
}
