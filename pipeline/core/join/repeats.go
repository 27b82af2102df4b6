package join

import (
	"bytes"
	"fmt"
	"slices"
)

// This file checks rows that have the same key, and under since also the same time. A list of currencies has the euro
// once for each country, which is fine for a spec that reads the currency's name, but not for one that reads the country.
// An index keeps only the first of such rows, so neither the order nor the number of the others can change a result.

// repeat is a row whose key the row first has already.
type repeat struct{ first, row int32 }

// Disagreements returns a mistake for each row that would give a record other values than the first row of its key does.
// Values are compared as the spec reads them, so 3.5 and 3.50 agree as prices, but not as groups.
func (x *Index) Disagreements(readings []Reading) []Mistake {
	var wrong mistakes
	var first, repeated []byte
	for _, pair := range x.repeats {
		i := slices.IndexFunc(readings, func(r Reading) bool {
			first = r.AppendValue(first[:0], int(pair.first))
			repeated = r.AppendValue(repeated[:0], int(pair.row))
			return !bytes.Equal(first, repeated)
		})
		if i >= 0 {
			wrong.add(int(pair.row), "%v", disagreement{x, pair, readings[i].Column})
		}
	}
	return wrong.list()
}

// disagreement is put into words only if it is among the few that are shown.
type disagreement struct {
	index  *Index
	pair   repeat
	column string // its name in the spec
}

func (d disagreement) String() string {
	x, t := d.index, d.index.table
	first, row := int(d.pair.first), int(d.pair.row)
	column := t.Column(d.column)
	where := fmt.Sprintf("on both line %d and line %d, where column %s has %.40q and %.40q",
		t.Line(first), t.Line(row), d.column, t.Cell(first, column), t.Cell(row, column))
	key := ShowKey(string(keyOf(nil, t, row, x.key)))
	switch {
	case !x.dated:
		return fmt.Sprintf("the key %s is %s. Remove one of the rows, add a column to key that tells them apart, "+
			"or set since to the column that says from when each row applies", key, where)
	case len(x.key) == 0:
		return fmt.Sprintf("the table has the same %s %s. Remove one of the rows, or set key to the column that "+
			"tells them apart", t.Columns()[x.since], where)
	}
	return fmt.Sprintf("the key %s has the same %s %s. Remove one of the rows, or change its time", key, t.Columns()[x.since], where)
}
