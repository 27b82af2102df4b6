package lookup

import "slices"

// This file keeps the names of the entries of a file such as {"a": {"city": "Paris"}}. They become a column only once a
// lookup says what that column is called.

// WithEntries returns the same rows as a table that knows the name of the entry of each row.
func (t *Table) WithEntries(names []string) *Table {
	var text []byte
	bounds := make([]uint32, 1, len(names)+1)
	for _, name := range names {
		text = append(text, name...)
		bounds = append(bounds, uint32(len(text)))
	}
	named := *t
	named.entries = &column{text: string(text), bounds: bounds}
	return &named
}

// HasEntries reports whether the rows have the names of entries.
func (t *Table) HasEntries() bool { return t.entries != nil }

// Entry returns the name of the entry of a row. The table must have entries.
func (t *Table) Entry(row int) string { return t.entries.cell(row) }

// WithEntriesIn returns a table without a cache, in which the named column has the names of the entries. The column is
// added if there is none. The other columns share their memory with t.
func (t *Table) WithEntriesIn(name string) *Table {
	keyed := *t
	keyed.cache = nil
	keyed.columns = slices.Clone(t.columns)
	i := t.Column(name)
	if i < 0 {
		i = len(keyed.columns)
		keyed.columns = append(keyed.columns, column{name: name})
	}
	keyed.columns[i].text = t.entries.text
	keyed.columns[i].bounds = t.entries.bounds
	keyed.digest = digestOf(&keyed)
	return &keyed
}
