package lookup

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Notation knows how one file writes numbers and dates. Its methods change nothing, so they may be called concurrently.
type Notation interface {
	// Number returns a cell with a decimal point and without thousands separators, or "" for a word such as N/A. It
	// returns other text as it is. It fails if the cell can be read in two ways.
	Number(column int, cell string) (string, error)
	// Date returns a cell such as 31.01.2026 in ISO 8601, and other text as it is. It fails if the cell can be read in
	// two ways.
	Date(column int, cell string) (string, error)
	// Choices names the conventions by which ambiguous cells of a column are read. It is "" if the column has no such
	// cells, or if they are read as in the Standard notation.
	Choices(column int) string
	// HasUnit reports whether a cell is a percentage, or an amount with a currency such as zł or CHF. Such cells are no
	// part of Choices, so they must be read by the cells of their own column alone.
	HasUnit(cell string) bool
	// MayBeThousands reports whether Number takes the point in an amount such as $1.990 for a decimal point, although no
	// cell of its column proves that.
	MayBeThousands(column int, cell string) bool
}

// Standard is the notation of JSON and ISO 8601.
type Standard struct{}

// Number implements Notation.
func (Standard) Number(_ int, cell string) (string, error) { return cell, nil }

// Date implements Notation.
func (Standard) Date(_ int, cell string) (string, error) { return cell, nil }

// Choices implements Notation.
func (Standard) Choices(int) string { return "" }

// HasUnit implements Notation.
func (Standard) HasUnit(string) bool { return false }

// MayBeThousands implements Notation.
func (Standard) MayBeThousands(int, string) bool { return false }

// HasUnit asks Notation.HasUnit about a cell.
func (t *Table) HasUnit(row, column int) bool { return t.notation.HasUnit(t.Cell(row, column)) }

// MayBeThousands asks Notation.MayBeThousands about a cell.
func (t *Table) MayBeThousands(row, column int) bool {
	return t.notation.MayBeThousands(column, t.Cell(row, column))
}

// Number reads a cell as a number. It returns NaN if the cell has no value. The error names neither file nor line.
func (t *Table) Number(row, column int) (float64, error) {
	cell := t.Cell(row, column)
	text, err := t.NumberText(row, column)
	if text == "" || err != nil {
		return math.NaN(), err
	}
	x, err := strconv.ParseFloat(text, 64)
	if err != nil || strings.ContainsAny(text, "_xX") {
		return math.NaN(), fmt.Errorf("%.40q is not a number", cell)
	}
	return x, nil
}

// NumberText returns a cell as Notation.Number does.
func (t *Table) NumberText(row, column int) (string, error) {
	return t.notation.Number(column, t.Cell(row, column))
}

// TimeText returns a cell in the form in which records have times, so 31.01.2026 12:00 becomes 2026-01-31 12:00. It does
// not check that the result is a time. The error names neither file nor line.
func (t *Table) TimeText(row, column int) (string, error) {
	return t.notation.Date(column, t.Cell(row, column))
}
