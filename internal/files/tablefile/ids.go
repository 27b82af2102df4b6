package tablefile

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file finds damage in columns whose cells identify something. Such cells are never repaired, because they have to
// equal what records and other systems have.

// roundedID matches what spreadsheets and pandas make of a long id, such as 1.23457E+15.
var roundedID = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+0?[1-9]\d$`)

// RoundedID returns the first id of a column that has lost digits, or nil.
func RoundedID(t *lookup.Table, column int) *LineError {
	for row := range t.Len() {
		if cell := t.Cell(row, column); strings.Contains(cell, "+") && roundedID.MatchString(cell) {
			return &LineError{t.Line(row), fmt.Errorf("column %s has %s, which looks like an id that was rounded as a "+
				"number. Export the table again from its origin, with this column as text", words.Line(t.Columns()[column]), cell)}
		}
	}
	return nil
}

// LookAlike returns a cell that differs from another one of its column only invisibly, or nil. For example, a name that
// was pasted from a web page may have a no-break space.
func LookAlike(t *lookup.Table, column int) *LineError {
	unusual := map[string]int{} // rows by the usual spelling of their cells
	for row := range t.Len() {
		cell := t.Cell(row, column)
		if usual := usualSpelling(cell); usual != cell && usual != "" {
			unusual[usual] = row
		}
	}
	for row := range t.Len() {
		if other, ok := unusual[t.Cell(row, column)]; ok {
			return &LineError{t.Line(other), fmt.Errorf("column %s has %+.60q here and %+.60q on line %d. They look the same, "+
				"but would count as different values. Copy the cell from line %[4]d to this one",
				words.Line(t.Columns()[column]), t.Cell(other, column), t.Cell(row, column), t.Line(row))}
		}
	}
	return nil
}

func usualSpelling(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case r == '\u200b' || r == 0:
			return -1
		case unicode.IsSpace(r):
			return ' '
		}
		return r
	}, norm.NFC.String(text)))
}
