package influx

import (
	"bytes"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file cuts a record into its lines. It does not check them.

// maxLines is the largest number of lines in one record.
const maxLines = 100_000

var errLines = fmt.Errorf("the record has more than %d lines", maxLines)

// appendLines appends the lines of a record. It stops when there are too many.
func appendLines(dst [][]byte, body []byte) ([][]byte, error) {
	for text, rest := nextLine(body); text != nil; text, rest = nextLine(rest) {
		if len(dst) == maxLines {
			return dst, errLines
		}
		dst = append(dst, text)
	}
	return dst, nil
}

// nextLine returns the first line of text that is neither empty nor a comment, without its line end,
// and what follows it. line is nil if there is none.
func nextLine(text []byte) (line, rest []byte) {
	for len(text) > 0 {
		if text[0] == ' ' {
			text = text[1:]
			continue
		}
		end := bytes.IndexByte(text, '\n')
		if end < 0 {
			end = len(text)
		} else if end+1 < len(text) && text[0] != '#' && bytes.IndexByte(text[:end], '"') >= 0 {
			end = quotedEnd(text)
		}
		line, text = text[:end], text[min(end+1, len(text)):]
		if len(line) > 0 && line[0] != '#' && string(line) != "\r" {
			return line, text
		}
	}
	return nil, nil
}

// quotedEnd returns where the first line of text ends, if its strings may hold line ends. A quote
// begins a string only at the start of a field's value: names and tags may have quotes too.
func quotedEnd(text []byte) int {
	inFields := false
	for i := 1; i < len(text); i++ {
		switch c, escaped := text[i], text[i-1] == '\\'; {
		case c == '\n':
			return i
		case escaped:
		case c == ' ':
			inFields = true
		case c == '=' && inFields && i+1 < len(text) && text[i+1] == '"':
			i = format.ClosingQuote(text, i+2)
		}
	}
	return len(text)
}
