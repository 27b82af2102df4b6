package carry

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file identifies the columns of the carry, the table that has the last sample of each series. There is a column
// for each value that a function follows through time. That is either the argument of an aggregate, such as rx * 8 in
// increase(rx * 8), or a field of a source whose operations include such a function.
//
// Each process numbers fields in the order in which it meets them, so a stored column is known by its name and not by
// a number. Another version of the spec may spell the same argument differently, and knows the column by its meaning.

// Name identifies a column within one version of the spec.
type Name struct {
	Source int    // the position of the field's source in the spec, or Argument
	Text   string // the path of the field, or the text of the argument
}

// Argument is the Source of a column for the argument of an aggregate. All sources feed such a column.
const Argument = -1

// Column describes a column of the carry.
type Column struct {
	Name
	// Meaning is a digest of what an argument or a derived field computes, whatever it is called. It is 0 for other
	// columns.
	Meaning uint64
	// Values is set for an argument with a condition, max_rate or modulus, and is the Meaning that it has without these.
	// Columns with equal values have the same samples, but count them by other rules. It is 0 for other columns.
	Values uint64
	// Field says how results describe the field. It is zero for an argument.
	Field stream.Field

	// If an argument means different things in different sources, Meaning and Values are digests of these lists, which
	// have an entry for each source of the spec. Otherwise the lists are nil, as they are in carries of earlier releases.
	MeaningBySource []uint64
	ValuesBySource  []uint64
	// Retired lists the Values, or else the Meanings, of sources that were removed from the spec. The column of an
	// argument may still have samples of theirs.
	Retired []uint64
}

// Number returns the number of the column that has the name of c. If the table has no such column yet, it adds c.
func (t *Table) Number(c Column) int {
	n, ok := t.columnNumbers[c.Name]
	if !ok {
		n = len(t.columns)
		t.columns = append(t.columns, c)
		t.columnNumbers[c.Name] = n
	}
	return n
}

// Has reports whether the table has a column.
func (t *Table) Has(name Name) bool {
	_, ok := t.columnNumbers[name]
	return ok
}

// Fields returns those fields of a source that have a column. Their Slot and Input must not be used, because these
// numbers are not stored. A worker that loads the carry needs them, because the carry can give results before any batch
// has brought these fields.
func (t *Table) Fields(source int) []stream.Field {
	var fields []stream.Field
	for _, c := range t.columns {
		if c.Source == source {
			fields = append(fields, c.Field)
		}
	}
	return fields
}
