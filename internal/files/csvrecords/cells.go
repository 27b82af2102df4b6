package csvrecords

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file reads a lookup table. Unlike a table of records, it has no event time by which to recognize the header, its
// cells stay text, and a broken row is an error.

// Cells reads the rows of a table as text.
type Cells struct {
	head     []byte // the beginning of the file, in which the header was searched
	rows     rows
	header   []string // as it is written
	line     int      // of the header
	named    []int    // the indexes of the columns that have a name
	names    []string // of these columns
	texts    []string
	notation *Notation
	short    shortRows
}

// IsJSON reports whether a text that begins with head is JSON rather than CSV.
func IsJSON(head []byte) bool { return startsJSON.Match(head) }

// OpenCells reads up to the header, which is the first line that has most of the needed columns. So a title may stand
// above it.
func OpenCells(in *bufio.Reader, needed []string) (*Cells, error) {
	head, err := in.Peek(in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	wholeLines := head
	if err == nil { // The head may end within a character.
		wholeLines = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	if bad := textfile.Check(wholeLines, 1); bad != nil {
		return nil, bad
	}
	header, separator := bestHeader(head, needed)
	c := &Cells{rows: rows{in: in, separator: separator}, header: textsOf(header.cells), line: header.line, head: bytes.Clone(head)}
	for c.rows.line < header.line {
		c.rows.next() // bestHeader has read the same rows
	}
	for i, written := range c.header {
		if name := strings.Join(strings.FieldsFunc(written, isSpace), " "); name != "" {
			c.named = append(c.named, i)
			c.names = append(c.names, name)
		}
	}
	c.notation = newNotation(separator, len(c.names))
	return c, nil
}

// IsHeaderFor reports whether OpenCells would choose the same header for other columns.
func (c *Cells) IsHeaderFor(needed []string) bool {
	header, separator := bestHeader(c.head, needed)
	return header.line == c.line && separator == c.rows.separator
}

// bestHeader tries each separator on the first lines of a file. The row is zero if these are empty.
func bestHeader(head []byte, needed []string) (header row, separator byte) {
	var best []int
	for _, s := range []byte(separators) {
		candidates := rows{in: bufio.NewReader(bytes.NewReader(head)), separator: s}
		for candidates.line < mostTitles {
			row := candidates.next()
			if row.err != nil {
				break
			}
			if rank := rankAsHeader(row, needed); slices.Compare(rank, best) > 0 {
				best = rank
				header = row
				separator = s
			}
		}
	}
	return header, separator
}

// rankAsHeader returns what speaks for a row as the header, in order of weight. A title or a comment may name a column
// too, but a title has only one cell.
func rankAsHeader(row row, needed []string) []int {
	var names []string
	for _, c := range row.cells {
		if c.filled() {
			names = append(names, c.text)
		}
	}
	if len(names) == 0 {
		return nil
	}
	found := 0
	for _, name := range needed {
		if lookup.MayName(names, name) {
			found++
		}
	}
	noComment := 1
	if strings.HasPrefix(names[0], "# ") {
		noComment = 0
	}
	return []int{found, min(len(names), 2), noComment * min(found, 1), -row.line, len(names)}
}

// Header returns the names of the columns, and their line. A column without a name, such as the index that pandas
// writes, is left out.
func (c *Cells) Header() (names []string, line int) { return c.names, c.line }

// Notation returns how the file writes numbers and dates. It is complete once all rows are read.
func (c *Cells) Notation() *Notation { return c.notation }

// Next returns the next row, which is valid until the next call. A cell without a value is "". The error is io.EOF after
// the last row.
func (c *Cells) Next() (texts []string, line int, err error) {
	row := c.rows.next()
	for row.err == nil && c.isDecoration(row.cells) {
		row = c.rows.next()
	}
	switch {
	case row.err != nil:
		return nil, row.line, row.err
	case c.isOtherHeader(row.cells):
		return nil, row.line, errSecondHeader
	case c.isShort(row.cells):
		if err := c.short.fill(&row, len(c.header), c.rows.separator); err != nil {
			return nil, row.line, err
		}
	case c.isLong(row.cells):
		return nil, row.line, fmt.Errorf("the header has %s, but this row has %d; a cell that contains %q must be quoted",
			words.Plural(len(c.header), "column"), len(row.cells), c.rows.separator)
	}
	c.texts = c.texts[:0]
	for column, at := range c.named {
		text := withoutFormula(strings.TrimFunc(row.cells[at].text, isSpace))
		if !row.cells[at].quoted && nulls[text] || text == "#N/A" {
			text = ""
		}
		c.notation.learn(column, text)
		c.texts = append(c.texts, text)
	}
	return c.texts, row.line, nil
}

// ShortRows returns how many rows so far had fewer cells than the header, and the line of the first.
func (c *Cells) ShortRows() (count, firstLine int) { return c.short.count, c.short.firstLine }

func (c *Cells) isShort(cells []cell) bool {
	return len(c.named) > 0 && len(cells) <= c.named[len(c.named)-1]
}

func (c *Cells) isLong(cells []cell) bool {
	return len(cells) > len(c.header) && slices.ContainsFunc(cells[len(c.header):], cell.filled)
}

// rowCount matches the last line that psql and sqlcmd print.
var rowCount = regexp.MustCompile(`^\(\d+ rows?( affected)?\)$`)

// isDecoration reports whether a row is empty, a rule of dashes, a comment, a count of rows, or the header again. A row
// that fits the header is never a comment, because #12 may be a key.
func (c *Cells) isDecoration(cells []cell) bool {
	hasContent := func(c cell) bool {
		isRule := strings.HasPrefix(c.text, "--") && strings.Trim(c.text, "-+") == ""
		return c.filled() && !isRule && c.text != "\x1a" // DOS ends a file with Ctrl-Z
	}
	first := cells[0].text
	switch {
	case !slices.ContainsFunc(cells, hasContent):
		return true
	case strings.HasPrefix(first, "#") && (c.isShort(cells) || c.isLong(cells)):
		return strings.HasPrefix(first, "# ") || first == "#"
	case len(cells) == 1:
		return strings.HasPrefix(first, "(") && rowCount.MatchString(first)
	}
	return slices.EqualFunc(cells, c.header, func(c cell, name string) bool { return strings.EqualFold(c.text, name) })
}

// isOtherHeader reports whether a row has the names of all columns, in any order.
func (c *Cells) isOtherHeader(cells []cell) bool {
	for _, at := range c.named {
		if !slices.ContainsFunc(cells, func(other cell) bool { return strings.EqualFold(other.text, c.header[at]) }) {
			return false
		}
	}
	return len(c.named) > 1
}
