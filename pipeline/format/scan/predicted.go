package scan

import "encoding/binary"

// This file is the fast path for what most records consist of: members that come in the remembered order, and whose
// values are strings, booleans, nulls or numbers without an exponent. It never reports a mistake. At anything unusual it
// stops before the member, which the general code in object.go then reads.

// predicted reads members for as long as they follow shape, and returns how many it has read. first says whether the
// object begins here.
func (s *Scanner) predicted(shape []member, first bool) (n int) {
	b := s.b
	at := s.at
	for ; n < len(shape); n++ {
		m := &shape[n]
		from := at + len(m.text)
		if m.first != first || from >= len(b) {
			break
		}
		if len(m.text) <= headSize && at+headSize <= len(b) {
			if !m.head.matches((*[headSize]byte)(b[at : at+headSize])) {
				break
			}
		} else if string(b[at:from]) != m.text {
			break
		}
		end := s.scalar(m.want, b, from)
		if end == 0 {
			break
		}
		at = end
		first = false
	}
	s.at = at
	return n
}

// scalar reads the value that begins at b[at] for w. It returns where the value ends, or 0 if it is an unusual one.
func (s *Scanner) scalar(w *want, b []byte, at int) (end int) {
	if w.nest || w.news != "" && b[at] != '"' {
		return 0
	}
	switch b[at] {
	case '"':
		quote, escaped := textEnd(b, at+1)
		if quote == len(b) || b[quote] != '"' {
			return 0
		}
		if w.quotedNews != "" && holdsNumber(b[at+1:quote], escaped) {
			return 0
		}
		if w.at != nowhere {
			s.values[w.at].setText(at+1, quote, escaped)
			s.values[w.at].Inner = w.inner
		}
		return quote + 1
	case 'n':
		return s.literal(w, b, at, "null", Missing, 0)
	case 't':
		return s.literal(w, b, at, "true", Boolean, 1)
	case 'f':
		return s.literal(w, b, at, "false", Boolean, 0)
	}
	var v *Value
	if w.at != nowhere {
		v = &s.values[w.at]
	}
	if hasVectors && at >= vectorSize { // This is ReadPlain, which is too large to be inlined.
		end = readPlainVector(v, b, at)
	} else {
		end = readPlain(v, b, at)
	}
	if v != nil && end > 0 {
		v.Inner = w.inner
		v.Start = at
		v.End = end
	}
	return end
}

// literal is scalar for a value that should be the given word, which has that kind and integer.
func (s *Scanner) literal(w *want, b []byte, at int, word string, kind Kind, integer int64) (end int) {
	end = at + len(word)
	if end >= len(b) || string(b[at:end]) != word || b[end] != ',' && b[end] != '}' {
		return 0
	}
	if w.at != nowhere {
		s.values[w.at] = Value{Kind: kind, Inner: w.inner && kind == Boolean, Integer: integer, Number: missing.Number}
	}
	return end
}

const headSize = 16 // bytes

// head is the start of a member's text as two words, which are much quicker to compare than a string.
type head struct {
	words [2]uint64
	masks [2]uint64 // their bits are set where the words have bytes of the text
}

func headOf(text []byte) (h head) {
	for i, c := range text[:min(len(text), headSize)] {
		shift := i % 8 * 8
		h.words[i/8] |= uint64(c) << shift
		h.masks[i/8] |= 0xff << shift
	}
	return h
}

// matches reports whether b begins with the bytes of the head.
func (h *head) matches(b *[headSize]byte) bool {
	return binary.LittleEndian.Uint64(b[:8])&h.masks[0] == h.words[0] &&
		binary.LittleEndian.Uint64(b[8:])&h.masks[1] == h.words[1]
}
