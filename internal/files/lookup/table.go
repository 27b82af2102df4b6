// Package lookup holds the rows of a lookup table in memory. Package tablefile reads a Table from a file, a loaded spec
// carries it in spec.Lookup, and the planner indexes it by its key.
//
// A Table is immutable, so all pipelines and shards that use a file share one. Its cells are text, as they are written:
// the id 007 stays apart from 7. Only the spec knows which columns hold numbers or times, so these are read on request,
// in the Notation of the file.
package lookup

import (
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/aggrun/aggrun/internal/report/words"
)

// Table has the rows of one file, in the order of the file. Rows and columns count from 0.
type Table struct {
	file     string
	columns  []column
	lines    []uint32 // for each row, the line of the file on which it begins
	notation Notation
	digest   Digest
	cache    Cache   // nil if nothing is remembered
	entries  *column // for each row, the name of its entry; nil unless the file is an object of entries
	encoding *Doubt  // nil unless the text may have been decoded wrongly

	shortRows, firstShortLine int // of the rows that had fewer cells than the header
}

// column stores its cells in one string, so that a cell takes four bytes more than its text, and has no pointer for the
// garbage collector to follow.
type column struct {
	name   string
	text   string
	bounds []uint32 // the cell of row i is text[bounds[i]:bounds[i+1]]
}

// File returns the path of the file, for messages.
func (t *Table) File() string { return t.file }

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.lines) }

// Line returns the line of the file on which a row begins, counted from 1.
func (t *Table) Line(row int) int { return int(t.lines[row]) }

// Columns returns the names of the columns as they are written.
func (t *Table) Columns() []string {
	names := make([]string, len(t.columns))
	for i, c := range t.columns {
		names[i] = c.name
	}
	return names
}

// Column returns the index of the column that a spec means by name, or -1. See [Find].
func (t *Table) Column(name string) int { return Find(t.Columns(), name) }

// Cell returns the text of a cell, or "" if it has no value. It does not allocate.
func (t *Table) Cell(row, column int) string { return t.columns[column].cell(row) }

func (c *column) cell(row int) string { return c.text[c.bounds[row]:c.bounds[row+1]] }

// Find returns the index of name among columns, or -1. If no column has exactly this name, it is the only one that
// differs just in case and punctuation, so that site_name finds "Site Name", or else in the way its accents are encoded.
func Find(columns []string, name string) int {
	if i := slices.Index(columns, name); i >= 0 {
		return i
	}
	if i := findBy(words.Essence, columns, name); i >= 0 {
		return i
	}
	return findBy(func(name string) string { return words.Essence(norm.NFC.String(name)) }, columns, name)
}

// findBy returns the index of the only column that has the essence of a name, or -1.
func findBy(essence func(string) string, columns []string, name string) int {
	wanted := essence(name)
	matches := func(column string) bool { return essence(column) == wanted }
	i := slices.IndexFunc(columns, matches)
	if wanted == "" || slices.ContainsFunc(columns[i+1:], matches) {
		return -1
	}
	return i
}

// MayName reports whether a name can mean a column of a header, in which repeated names have no numbers yet.
func MayName(header []string, name string) bool {
	distinct := slices.Compact(slices.Sorted(slices.Values(header)))
	hasRepeats := len(distinct) < len(header)
	return Find(distinct, name) >= 0 || hasRepeats && Find(distinct, strings.TrimRight(name, "0123456789")) >= 0
}
