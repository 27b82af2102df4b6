package csvrecords

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
)

// This file splits a text into rows and cells, by RFC 4180. encoding/csv does not tell NULL from "NULL",
// and either refuses a space beside a quote, or lets a stray quote take the rest of the file.

// The limits of a row.
const (
	mostBytes = 1 << 20
	mostLines = 200
)

// cell is without the spaces around it, except for those in its quotes.
type cell struct {
	text   string
	quoted bool
}

func (c cell) filled() bool { return c.text != "" }

func textsOf(cells []cell) []string {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = c.text
	}
	return texts
}

type row struct {
	line  int
	cells []cell
	err   error
}

type rows struct {
	in        *bufio.Reader
	separator byte
	line      int // that was read last
}

var (
	errQuote   = errors.New(`a quote in this row is not closed. A quoted cell must end with ", and quotes inside it must be doubled`)
	errTooLong = fmt.Errorf("the row is larger than %d MiB", mostBytes>>20)
)

// readLine returns the next line with its line break, which the last one may lack.
func (r *rows) readLine() (string, error) {
	var line []byte
	for {
		part, err := r.in.ReadSlice('\n')
		switch line = append(line, part...); {
		case len(line) > mostBytes:
			return string(line), errTooLong
		case err == nil || errors.Is(err, io.EOF) && len(line) > 0:
			r.line++
			return string(line), nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return string(line), err
		}
	}
}

// next returns the next row, which has several lines if a cell has line breaks.
func (r *rows) next() row {
	found := row{line: r.line + 1}
	for text, lines := "", 1; ; lines++ {
		more, err := r.readLine()
		if lines > 1 && (errors.Is(err, io.EOF) || lines > mostLines || len(text) > mostBytes) {
			err = errQuote
		}
		if found.err = err; err != nil {
			return found
		}
		text += more
		cells, open, stray := split(text, r.separator)
		if found.cells = cells; stray && lines > 1 { // the quote that began a cell of another row has closed it
			found.err = errQuote
		}
		if !open || found.err != nil {
			return found
		}
	}
}

// split returns the cells of a row. open reports that it ends within quotes, and stray that a cell goes on after them.
func split(text string, separator byte) (cells []cell, open, stray bool) {
	for more := true; more; {
		var c cell
		rest := strings.TrimLeftFunc(text, func(r rune) bool { return r != rune(separator) && isSpace(r) })
		if c.quoted = strings.HasPrefix(rest, `"`); c.quoted {
			if c.text, rest, open = unquote(rest[1:]); open {
				return nil, true, stray
			}
		}
		var plain string
		plain, text, more = strings.Cut(rest, string(separator))
		if plain = strings.TrimRightFunc(plain, isSpace); c.quoted && plain != "" {
			c.text, stray = `"`+c.text+`"`, true
		}
		c.text += plain
		cells = append(cells, c)
	}
	return cells, false, stray
}

// unquote returns what stands before the closing quote, and what follows it.
func unquote(text string) (inside, rest string, open bool) {
	for end := 0; ; end += 2 {
		n := strings.IndexByte(text[end:], '"')
		if n < 0 {
			return "", "", true
		}
		if end += n; !strings.HasPrefix(text[end:], `""`) {
			return strings.ReplaceAll(strings.ReplaceAll(text[:end], `""`, `"`), "\r\n", "\n"), text[end+1:], false
		}
	}
}

// isSpace also takes the padding of fixed-width exports, and the byte order mark of a file that was appended to another one.
func isSpace(r rune) bool { return unicode.IsSpace(r) || r == 0 || r == '\ufeff' }
