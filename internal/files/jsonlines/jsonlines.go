// Package jsonlines reads a file of JSON values, one value at a time and in constant memory, for `aggrun eval` and
// `aggrun test`. A Reader accepts the layouts in which people save such files: one value per line, a single array of
// values, or objects and arrays that are indented over several lines. It reads the text that package textfile has
// decoded, which may have blank lines, and the byte order marks of files that were appended to it.
//
// The reader only finds where each value begins and ends, and does not validate it. So it can also read lines that are
// not JSON, such as InfluxDB line protocol.
package jsonlines

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// MaxValue bounds a value, in bytes. A Kafka topic takes 1 MiB by default.
const MaxValue = 16 << 20

const (
	mark       = "\ufeff"
	bufferSize = 256 << 10
)

// Reader reads values.
type Reader struct {
	in    *bufio.Reader
	line  int    // of the next byte
	began bool   // a value was read
	array int    // the line in which the array began whose items are read; 0: none
	held  []byte // a value that is not in one piece in the buffer
}

// NewReader returns a reader. It reads only when it has no whole value, so r may be a pipe.
func NewReader(r io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(r, bufferSize), line: 1} }

// Next returns the next value, which is valid until the next call, and the line in which it begins.
// The error is io.EOF after the last one.
func (r *Reader) Next() (value []byte, line int, err error) {
	for len(value) == 0 && err == nil {
		if r.array > 0 {
			value, line, err = r.item()
		} else {
			value, line, err = r.outside()
		}
	}
	return value, line, err
}

// NextLine is Next for a file of plain text. It returns the next line that is not blank, with its spaces but without its
// line break, and gives no meaning to brackets.
func (r *Reader) NextLine() (text []byte, line int, err error) {
	for len(trim(text)) == 0 && err == nil {
		line = r.line
		r.held = r.held[:0]
		text, err = r.readLine()
	}
	return bytes.TrimRight(text, "\r\n"), line, err
}

// outside reads what is not in the array. It returns no value for a blank line.
func (r *Reader) outside() (value []byte, line int, err error) {
	if !r.began {
		first, err := r.skipSpace()
		if r.began = true; err != nil {
			return nil, r.line, err
		}
		if first == '[' { // the line may be the whole file
			r.array = r.line
			_, err = r.in.Discard(1)
			return nil, r.line, err
		}
	}
	line, r.held = r.line, r.held[:0]
	if value, err = r.readLine(); err != nil {
		return nil, line, err
	}
	switch value = trim(value); {
	case len(value) != 1:
	case value[0] == '[':
		r.array, value = line, nil
	case value[0] == '{':
		value, err = r.indented()
	}
	return value, line, err
}

// readLine returns what is held and the next line.
func (r *Reader) readLine() ([]byte, error) {
	for {
		text, err := r.in.ReadSlice('\n')
		if err == nil && len(r.held) == 0 {
			r.line++
			return text, nil
		}
		switch r.held = append(r.held, text...); {
		case len(r.held) > MaxValue:
			return nil, errTooLong
		case err == nil || errors.Is(err, io.EOF) && len(r.held) > 0:
			r.line++
			return r.held, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

var errTooLong = fmt.Errorf("the value that begins here is larger than %d MiB; "+
	"expected one record per line, or one array of records", MaxValue>>20)

// indented reads the rest of an object whose first line is only its brace. It stops before a line
// that begins another object, so that an object without an end does not take the others with it.
func (r *Reader) indented() ([]byte, error) {
	r.held = append(r.held[:0], '{')
	for open := (nesting{depth: 1}); open.depth > 0; {
		if next, _ := r.in.Peek(1); len(next) == 0 || next[0] == '{' && open.depth == 1 {
			break
		}
		from := len(r.held)
		if _, err := r.readLine(); err != nil {
			return nil, err
		}
		for _, c := range r.held[from:] {
			open.take(c)
		}
	}
	return trim(r.held), nil
}

// item reads up to the next comma of the array, or to its end.
func (r *Reader) item() (value []byte, line int, err error) {
	_, err = r.skipSpace()
	line, r.held = r.line, r.held[:0]
	for open := (nesting{}); err == nil; {
		if _, err = r.in.Peek(1); err != nil {
			break
		}
		text, _ := r.in.Peek(r.in.Buffered())
		n := open.end(text)
		r.held, r.line = append(r.held, text[:n]...), r.line+bytes.Count(text[:n], []byte("\n"))
		if len(r.held) > MaxValue {
			return nil, line, errTooLong
		}
		if n < len(text) && text[n] == ']' {
			r.array = 0
		}
		if _, err = r.in.Discard(min(n+1, len(text))); n < len(text) {
			return trim(r.held), line, err
		}
	}
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the array that begins on line %d is never closed. "+
			"Either the file is truncated, or a bracket or brace is missing after this point", r.array)
	}
	return nil, line, err
}

// skipSpace returns the next byte that is not white space, and leaves it unread.
func (r *Reader) skipSpace() (byte, error) {
	for {
		c, err := r.in.ReadByte()
		switch {
		case err != nil:
			return 0, err
		case c == '\n':
			r.line++
		case !isSpace(c):
			return c, r.in.UnreadByte()
		}
	}
}

// isSpace also takes the record separator, which jq --seq writes before each value.
func isSpace(c byte) bool {
	return c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == '\t' || c == 0x1e)
}

// trim removes white space, and the byte order mark of a file that was appended to another one.
func trim(text []byte) []byte {
	if len(text) > 0 && text[0] == mark[0] {
		text = bytes.TrimPrefix(text, []byte(mark))
	}
	for len(text) > 0 && isSpace(text[len(text)-1]) {
		text = text[:len(text)-1]
	}
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	return text
}

// nesting follows the brackets and strings of JSON.
type nesting struct {
	depth           int
	quoted, escaped bool
}

// take reads a byte. A string ends with its line at the latest.
func (n *nesting) take(c byte) {
	switch {
	case n.escaped:
		n.escaped = false
	case n.quoted:
		n.quoted, n.escaped = c != '"' && c != '\n', c == '\\'
	case c == '"':
		n.quoted = true
	case c == '{' || c == '[':
		n.depth++
	case c == '}' || c == ']':
		n.depth = max(n.depth-1, 0)
	}
}

// end returns where an item of an array ends in text, or the length of text.
func (n *nesting) end(text []byte) int {
	for i, c := range text {
		if n.depth == 0 && !n.quoted && (c == ',' || c == ']') {
			return i
		}
		n.take(c)
	}
	return len(text)
}
