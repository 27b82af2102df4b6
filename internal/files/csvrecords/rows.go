package csvrecords

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/internal/files/textfile"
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
	bytes int    // of its text
	ended bool   // its text ends with a line break
	bad   string // why its cells do not fit the header
	err   error
}

// memory returns about how many bytes a row occupies.
func (r row) memory() int {
	const perCell = 24
	return r.bytes + perCell*cap(r.cells)
}

type rows struct {
	in        *bufio.Reader
	separator byte
	line      int    // that was read last
	pending   string // a line that is to be read again
}

// unread puts back the line that was read last.
func (r *rows) unread(line string) {
	r.pending = line
	r.line--
}

var (
	errQuote   = errors.New(`a quote in this row is not closed. A quoted cell must end with ", and quotes inside it must be doubled`)
	errTooLong = fmt.Errorf("the row is larger than %d MiB", mostBytes>>20)
)

// readLine returns the next line with its line break, which the last one may lack.
func (r *rows) readLine() (string, error) {
	if pending := r.pending; pending != "" {
		r.pending = ""
		r.line++
		return pending, nil
	}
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
	text, err := r.readLine()
	if err != nil {
		found.err = err
		return found
	}
	cells, open, _ := split(text, r.separator)
	if open {
		text, found.err = r.complete(text)
		var stray bool
		cells, _, stray = split(text, r.separator)
		if stray { // the quote that began a cell of another row has closed it
			found.err = errQuote
		}
	}
	if bad := textfile.Check([]byte(text), found.line); bad != nil {
		found.err = bad
	}
	found.cells = cells
	found.bytes = len(text)
	found.ended = strings.HasSuffix(text, "\n")
	return found
}

// complete returns the whole text of a row whose first line ends within quotes.
func (r *rows) complete(first string) (string, error) {
	text := []byte(first)
	for lines := 1; lines < mostLines && len(text) <= mostBytes; lines++ {
		line, err := r.readLine()
		if errors.Is(err, io.EOF) {
			return "", errQuote
		}
		if err != nil {
			return "", err
		}
		text = append(text, line...)
		// The line begins within quotes, so one quote can stand for all earlier lines. This keeps the time linear.
		if _, open, stray := split(`"`+line, r.separator); !open || stray {
			return string(text), nil
		}
	}
	return "", fmt.Errorf("the row has more than %d lines or %d MiB, or %w", mostLines, mostBytes>>20, errQuote)
}

// split returns the cells of a row. open reports that it ends within quotes, and stray that a cell goes on after them.
func split(text string, separator byte) (cells []cell, open, stray bool) {
	cells = make([]cell, 0, strings.Count(text, string(separator))+1)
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

// isSpace also takes the byte order mark of a file that was appended to another one.
func isSpace(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }
