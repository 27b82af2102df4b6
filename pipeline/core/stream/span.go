package stream

import "cmp"

// Span is a window that a record of another topic declares. It does not change.
type Span struct {
	Start, End int64        // ns, half open
	Kept       []GroupValue // of the fields that window.keep names
	Key        string       // Kept, as GroupKey writes it; "" if nothing is kept
}

// Compare orders spans as their results are written. Spans that are equal are one.
func (s *Span) Compare(o *Span) int {
	return cmp.Or(cmp.Compare(s.End, o.End), cmp.Compare(s.Start, o.Start), cmp.Compare(s.Key, o.Key))
}
