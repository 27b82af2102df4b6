package csvrecords

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file completes rows that have fewer cells than the header. Spreadsheets and people leave out the empty cells at
// the end of a row, but a damaged file has short rows too.

// shortRows counts the rows that were completed.
type shortRows struct{ count, firstLine int }

// fill gives a row as many cells as the header has columns, unless the row shows signs of damage.
func (s *shortRows) fill(r *row, columns int, separator byte) error {
	var cause string
	switch first := r.cells[0].text; {
	case !r.ended && s.count == 0:
		cause = fmt.Sprintf("The file ends in this row, so it may have been cut off. If it is complete, write %q even before "+
			"an empty cell", separator)
	case strings.HasPrefix(first, "<<<<<<<"):
		cause = "It marks a conflict in a merge, which has to be resolved"
	case strings.HasPrefix(first, "<html") || strings.HasPrefix(first, "<!"):
		cause = "It begins a web page, so the download of the file seems to have failed"
	case len(r.cells) == 1 && holdsRow(first, columns), !r.cells[0].quoted && strings.ContainsAny(first, ";\t"):
		cause = fmt.Sprintf("Separate its cells with %q, and do not quote the row as a whole", separator)
	}
	if cause != "" {
		return fmt.Errorf("the header has %s, but this row has only %d. %s", words.Plural(columns, "column"), len(r.cells), cause)
	}
	if s.count == 0 {
		s.firstLine = r.line
	}
	s.count++
	r.cells = append(r.cells, make([]cell, columns-len(r.cells))...)
	return nil
}

// holdsRow reports whether the text of one cell has a cell for each column, by any of the separators.
func holdsRow(text string, columns int) bool {
	for _, s := range []byte(separators) {
		if cells, _, _ := split(text, s); len(cells) == columns {
			return true
		}
	}
	return false
}
