package textfile

import (
	"bytes"
	"unicode/utf8"
)

// Error is the first byte of a decoded file that is not text.
type Error struct {
	Line, Column int // the column is in bytes
	cause        string
}

// Error returns the cause and the remedy, but not the place. It ends so that ", or" can add another remedy.
func (e *Error) Error() string { return e.cause + ". Save the file as UTF-8" }

// Check returns nil unless a piece of a decoded file, which begins on firstLine, has invalid UTF-8 or a NUL.
func Check(text []byte, firstLine int) *Error {
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		return nil
	}
	at := 0
	for {
		r, size := utf8.DecodeRune(text[at:])
		if r == 0 || r == utf8.RuneError && size == 1 {
			break
		}
		at += size
	}
	e := &Error{Line: firstLine + bytes.Count(text[:at], []byte("\n")), Column: at - bytes.LastIndexByte(text[:at], '\n')}
	switch {
	case text[at] == 0:
		e.cause = "the file has a NUL byte, so it is padded, in UTF-32, or in UTF-16 without a byte order mark"
	case bytes.HasPrefix(text[at:], damage):
		e.cause = "the file has bytes that are not valid in the encoding in which it was read"
	default:
		e.cause = "the file is not valid UTF-8"
	}
	return e
}
