package scan

import "strings"

// NewForElements makes the scanner of one path in each element of arrays. The path begins after the
// element: .x, [0], or "" for the element itself.
func NewForElements(path string) *Scanner {
	s := &Scanner{root: want{at: nowhere}, values: make([]Value, 1)}
	s.root.follow(strings.TrimPrefix(path, "."), 0)
	return s
}

// Elements reads the array that begins at a byte of a record, which another scanner has accepted.
// It calls each with the value of every element.
func (s *Scanner) Elements(record []byte, start int, each func(*Value) error) error {
	s.b, s.at, s.err = record, start+1, nil
	for more := !s.take(']'); more && s.err == nil; more = s.take(',') {
		s.count++
		s.values[0] = missing
		if s.value(&s.root, 0); s.err == nil {
			s.err = each(&s.values[0])
		}
	}
	s.b = nil
	return s.err
}
