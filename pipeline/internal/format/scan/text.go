package scan

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// text skips the text that begins here, eight bytes at a time, and returns its
// start and end without the quotes.
func (s *Scanner) text() (start, end int, escaped bool) {
	const ones = 0x0101010101010101
	b := s.b
	start = s.at + 1
	for i := start; i < len(b); {
		if i+8 <= len(b) {
			x := binary.LittleEndian.Uint64(b[i:])
			quote, slash := x^'"'*ones, x^'\\'*ones
			found := ((quote-ones)&^quote | (slash-ones)&^slash | (x-' '*ones)&^x) & (0x80 * ones)
			i += bits.TrailingZeros64(found) >> 3
			if found == 0 {
				continue
			}
		}
		switch c := b[i]; {
		case c == '"':
			s.at = i + 1
			return start, i, escaped
		case c < ' ':
			s.at = i
			s.fail("no control character in a string")
			return start, start, false
		case c == '\\':
			n := escape(b[i+1:])
			if n == 0 {
				s.at = i
				s.fail(`an escape such as \n or \u00e9`)
				return start, start, false
			}
			i, escaped = i+n, true
		}
		i++
	}
	s.at = len(b)
	s.fail("the closing quote of the string")
	return start, start, false
}

const escapes = `"\/bfnrt`

// escape returns the length of the escape at the start of b, without its \, or 0 if
// there is none.
func escape(b []byte) int {
	switch {
	case len(b) == 0:
		return 0
	case strings.IndexByte(escapes, b[0]) >= 0:
		return 1
	case b[0] == 'u' && hex(b) >= 0:
		return 5
	}
	return 0
}

// hex returns the number in an escape such as u00e9, or -1 if there is none.
func hex(b []byte) rune {
	if len(b) < 5 {
		return -1
	}
	n, err := strconv.ParseUint(string(b[1:5]), 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}

// Unescape appends a text that Scan marked as Escaped, with its escapes replaced.
func Unescape(dst, text []byte) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			dst = append(dst, text[i])
			continue
		}
		i++
		if at := strings.IndexByte(escapes, text[i]); at >= 0 {
			dst = append(dst, "\"\\/\b\f\n\r\t"[at])
			continue
		}
		r := hex(text[i:])
		i += 4
		if utf16.IsSurrogate(r) {
			low := rune(-1)
			if rest := text[i+1:]; len(rest) > 1 && rest[0] == '\\' && rest[1] == 'u' {
				low = hex(rest[1:])
			}
			if r = utf16.DecodeRune(r, low); r != utf8.RuneError {
				i += 6
			}
		}
		dst = utf8.AppendRune(dst, r)
	}
	return dst
}
