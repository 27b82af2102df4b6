package jsonlines

import (
	"bytes"
	"encoding/json"
	"iter"
	"unicode/utf8"
)

// Parts returns the members of an object in their order, or the items of an array without names.
// It returns nothing for other values. The value must be valid JSON without white space around it.
func Parts(value []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		if value[0] != '{' && value[0] != '[' {
			return
		}
		for rest := trim(value[1 : len(value)-1]); len(rest) > 0; {
			var open nesting
			n := open.end(rest)
			name, part := "", trim(rest[:n])
			if value[0] == '{' {
				name, part = member(part)
			}
			if rest = rest[min(n+1, len(rest)):]; !yield(name, part) {
				return
			}
		}
	}
}

func member(text []byte) (name string, value []byte) {
	var open nesting
	colon := 0
	for ; open.quoted || text[colon] != ':'; colon++ {
		open.take(text[colon])
	}
	return Unquote(trim(text[:colon])), trim(text[colon+1:])
}

// Unquote returns the text of a valid JSON string without white space around it.
func Unquote(value []byte) string {
	if bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value) {
		return string(value[1 : len(value)-1])
	}
	var text string
	_ = json.Unmarshal(value, &text) // it is valid
	return text
}
