package textfile

import (
	"bytes"
	"cmp"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// This file notices UTF-8 in a file for which another encoding was named.
//
// A whole file is hardly ever valid UTF-8 by chance, but a line can be: in windows-1250, the letters ÓŁ of SPÓŁKA are the
// UTF-8 of a Cyrillic one. So a single line counts only in a single-byte encoding, and only if it spells a character
// of that encoding or of a European language in Latin script.

// utf8Search reads the bytes of one file.
type utf8Search struct {
	singleByte *charmap.Charmap // the named encoding, or nil if it is of another kind
	file, line stretch
	foundLine  int    // the first complete line that seems to be UTF-8, or 0
	unchecked  []byte // the first bytes of a character that is split between two calls
}

// stretch is a part of the file.
type stretch struct {
	firstSign  int  // the line of its first multi-byte character that counts, or 0
	isRuledOut bool // it is not valid UTF-8, or is read as UTF-8 anyway
}

// seemsUTF8At returns the line that shows a stretch to be UTF-8, or 0.
func (s *utf8Search) seemsUTF8At(part stretch) int {
	if part.isRuledOut || len(s.unchecked) > 0 {
		return 0
	}
	return part.firstSign
}

// read goes on with the next bytes, which begin in the given line.
func (s *utf8Search) read(raw []byte, line int) {
	rest := append(s.unchecked, raw...)
	s.unchecked = nil
	for utf8.FullRune(rest) {
		r, size := utf8.DecodeRune(rest)
		switch {
		case size > 1:
			s.file.firstSign = cmp.Or(s.file.firstSign, line)
			if s.isLikely(r) {
				s.line.firstSign = line
			}
		case r == utf8.RuneError:
			s.file.isRuledOut = true
			s.line.isRuledOut = true
		case r == '\n' || r == '\r':
			s.foundLine = cmp.Or(s.foundLine, s.seemsUTF8At(s.line))
			s.line = stretch{}
		}
		if r == '\n' {
			line++
		}
		rest = rest[size:]
	}
	s.unchecked = bytes.Clone(rest)
}

func (s *utf8Search) isLikely(r rune) bool {
	const endOfLatinExtendedA = 0x17f
	if s.singleByte == nil {
		return false
	}
	_, ok := s.singleByte.EncodeRune(r)
	return ok || r <= endOfLatinExtendedA
}
