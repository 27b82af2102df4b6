package scan

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// text skips the text that begins here, and returns its start and end without the quotes.
func (s *Scanner) text() (start, end int, escaped bool) {
	start = s.at + 1
	if start+8 < len(s.b) { // Many keys end within one word, and this saves them two calls.
		end = start + bits.TrailingZeros64(specials(binary.LittleEndian.Uint64(s.b[start:])))/8
		if s.b[end] == '"' {
			s.at = end + 1
			return start, end, false
		}
	}
	end, escaped = textEnd(s.b, start)
	s.at = end
	switch {
	case end == len(s.b):
		s.fail("the closing quote of the string")
	case s.b[end] == '"':
		s.at++
		return start, end, escaped
	case s.b[end] == '\\':
		s.fail(`an escape such as \n or \u00e9`)
	default:
		s.fail("no control character in a string")
	}
	return start, start, false
}

// textEnd returns the place of the closing quote of a string whose content begins at b[i]. If the string is invalid, it
// returns the place of the mistake, which may be len(b).
func textEnd(b []byte, i int) (end int, escaped bool) {
	for {
		if hasVectors && len(b) >= vectorSize {
			i = nextSpecialVector(b, i)
		} else {
			i = nextSpecial(b, i)
		}
		if i == len(b) || b[i] != '\\' {
			return i, escaped
		}
		n := escape(b[i+1:])
		if n == 0 {
			return i, escaped
		}
		escaped = true
		i += 1 + n
	}
}

// nextSpecial returns the place of the first quote, backslash or control character from b[i] on, or len(b). It looks at
// 16 bytes at a time.
func nextSpecial(b []byte, i int) int {
	for ; i+16 <= len(b); i += 16 {
		block := (*[16]byte)(b[i : i+16])
		low := specials(binary.LittleEndian.Uint64(block[:8]))
		high := specials(binary.LittleEndian.Uint64(block[8:]))
		if low|high != 0 {
			// If low is 0, it has 64 zeros, and those of high count too. A processor could not predict a branch here.
			zeros := uint(bits.TrailingZeros64(low))
			zeros += zeros / 64 * uint(bits.TrailingZeros64(high))
			return i + int(zeros/8)
		}
	}
	for ; i < len(b) && len(b) >= 8; i += 8 {
		// Near the end, the last word of b is shifted down. That fills it with control characters from len(b) on.
		from := min(i, len(b)-8)
		found := specials(binary.LittleEndian.Uint64(b[from:]) >> (uint(i-from) % 8 * 8))
		if found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(b) && b[i] >= ' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// specials returns 0 if a word has no quote, backslash or control character. Otherwise the lowest bit that is set in the
// result lies in the first such byte.
//
// Subtracting n from an ASCII byte sets its top bit if the byte is less than n. Flipping the bit 0x02 turns the quote
// into 0x20, next to the control characters, so one subtraction finds them all.
func specials(word uint64) uint64 {
	const each = 0x0101010101010101
	quoteOrControl := (word ^ 0x02*each) - 0x21*each
	backslash := (word ^ '\\'*each) - each
	return (quoteOrControl | backslash) &^ word & (0x80 * each)
}

// unescapedBytes has the meaning of each escape of one letter, by that letter.
var unescapedBytes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// escape returns the length of the escape at the start of b, without its \, or 0 if
// there is none.
func escape(b []byte) int {
	switch {
	case len(b) == 0:
		return 0
	case unescapedBytes[b[0]] != 0:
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
		if c := unescapedBytes[text[i]]; c != 0 {
			dst = append(dst, c)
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
