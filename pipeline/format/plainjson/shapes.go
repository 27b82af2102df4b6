package plainjson

import (
	"bytes"

	"github.com/aggrun/aggrun/pipeline/format"
)

// Shapes tells apart texts that may have different Leaves. Most samples differ only in their values, and
// this costs far less than to take each apart. The zero value is ready.
type Shapes struct {
	seen  map[string]bool
	shape []byte
}

// IsNew reports whether no earlier text has had the same keys, with values of the same kinds.
func (s *Shapes) IsNew(text []byte) bool {
	if s.shape = appendShape(s.shape[:0], text); s.seen[string(s.shape)] {
		return false
	}
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	s.seen[string(s.shape)] = true
	return true
}

// appendShape appends JSON without its numbers, and with only the kind of each string. Keys stay, and so
// do strings that may hold JSON.
func appendShape(shape, text []byte) []byte {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			end := format.ClosingQuote(text, i+1)
			content, after := text[i+1:end], text[min(end+1, len(text)):]
			if isKey(after) || bytes.IndexByte(content, '{') >= 0 || bytes.IndexByte(content, '[') >= 0 {
				shape = append(append(shape, c), content...)
			} else {
				shape = append(shape, byte(format.KindOfString(content)))
			}
			shape, i = append(shape, c), end
		case c != '-' && c != '.' && (c < '0' || c > '9'):
			shape = append(shape, c)
		}
	}
	return shape
}

// isKey reports whether a string is a key, by what follows it.
func isKey(after []byte) bool {
	for len(after) > 0 && after[0] <= ' ' {
		after = after[1:]
	}
	return len(after) > 0 && after[0] == ':'
}
