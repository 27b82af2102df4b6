package feed

import (
	"bytes"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
)

// This file replaces what PostgreSQL cannot store: zero bytes, and bytes that are not UTF-8.

var (
	replacement = []byte(string(utf8.RuneError))
	escapedZero = []byte(`\u0000`)
)

// Storable returns a value in a form that PostgreSQL can store, and whether that differs from the value.
func Storable(v resultvalues.Value) (_ resultvalues.Value, isChanged bool) {
	if !utf8.Valid(v.Text) {
		v.Text = bytes.ToValidUTF8(v.Text, replacement)
		isChanged = true
	}
	if v.IsString && bytes.IndexByte(v.Text, 0) >= 0 {
		v.Text = bytes.ReplaceAll(v.Text, []byte{0}, replacement)
		isChanged = true
	}
	if !v.IsString && bytes.Contains(v.Text, escapedZero) {
		replaced := withoutEscapedZeros(v.Text)
		isChanged = isChanged || !bytes.Equal(replaced, v.Text)
		v.Text = replaced
	}
	return v, isChanged
}

// withoutEscapedZeros replaces the zero bytes in the strings of a JSON text, which the type jsonb refuses too.
func withoutEscapedZeros(text []byte) []byte {
	text = bytes.Clone(text)
	for i := 0; i < len(text); i++ {
		if bytes.HasPrefix(text[i:], escapedZero) {
			copy(text[i:], `\ufffd`)
		}
		if text[i] == '\\' {
			i++ // The escaped character may be a backslash, which then begins no escape.
		}
	}
	return text
}
