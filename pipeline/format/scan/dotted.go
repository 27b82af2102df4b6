package scan

import "strings"

// dotted returns the want of a key of w that has dots, and lets paths lead through it: a.b.c is also
// found in {"a.b":{"c":1}}. The want shares the members and elements of the one that the key's parts
// lead to. To make such wants beforehand would take one for each way to split each path.
func (s *Scanner) dotted(w *want, key []byte) *want {
	own, nested := s.wantOf(w, key), w
	for part := range strings.SplitSeq(string(key), ".") {
		if nested = nested.fields[part]; nested == nil {
			return own
		}
	}
	if nested.fields == nil && nested.items == nil {
		return own
	}
	if own == nothing {
		if own = w.others[string(key)]; own == nil || own == nothing {
			own = &want{at: nowhere}
			s.remember(w, string(key), own) // if the key comes twice, the last value counts
		}
	}
	own.nest, own.fields, own.items = true, nested.fields, nested.items
	return own
}
