package table

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file has PostgreSQL's limits on the width of a table: https://www.postgresql.org/docs/current/limits.html.

const (
	maxColumns = 1600
	// maxRowBytes is what a page of 8,192 bytes has left for values, after its own header and that of such a wide row.
	maxRowBytes = 8000
)

// CheckWidth returns an error if PostgreSQL cannot create a table with some columns.
func CheckWidth(columns []Column) error {
	if len(columns) > maxColumns {
		return fmt.Errorf("it needs %s, and PostgreSQL allows %s", words.Plural(len(columns), "column"), words.Number(maxColumns))
	}
	return nil
}

// MayOverflow reports whether a row may not fit into a page if it has no nulls, which take no space.
func MayOverflow(columns []Column) bool {
	bytes := 0
	for _, c := range columns {
		switch c.Type {
		case Boolean:
			bytes++
		case Bigint, Double, Timestamp:
			bytes += 8
		default:
			bytes += 18 // A longer value is moved out of the row, and leaves a pointer of this size.
		}
	}
	return bytes > maxRowBytes
}
