package spec

import (
	"slices"
	"strings"

	tables "github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/textfile"
)

// Lookup is an entry of source.lookup. It finds a row of a table for each record, and offers the columns of that row as
// fields below Name.
type Lookup struct {
	// Name is the entry's key in the spec.
	Name string
	// File is the path of the table as the spec has it, which is relative to the spec file.
	File string
	// Encoding names the encoding of the file as browsers do, such as windows-1250. It is empty if the spec names none.
	Encoding string `json:",omitempty"`
	// Key says how to find the row of a record. It is sorted by column. It is empty only if Since is set, and the time
	// alone selects the row.
	Key []LookupKey
	// Since names the column with the time from which a row applies. If it is empty, the rows of a key must agree.
	Since string `json:",omitempty"`
	// Table has the rows that Load has read from File. It is immutable, and is shared by all lookups of these rows. In
	// JSON it appears as a digest of the rows.
	Table *tables.Table
}

// LookupKey says that a Column of a table must equal a Field, which is a field of the record, a derived field, $key or a
// column of another lookup.
type LookupKey struct{ Column, Field string }

// lookups decodes the lookups of a source, without their tables.
func (d decoder) lookups() []Lookup {
	var all []Lookup
	for name, v := range entries(lookup(d.v, "lookup")) {
		l := Lookup{Name: name}
		d.into(&l.File, "lookup", name, "file")
		d.into(&l.Since, "lookup", name, "since")
		d.into(&l.Encoding, "lookup", name, "encoding")
		if err := textfile.CheckEncoding(l.Encoding); l.Encoding != "" && err != nil {
			path := d.path + ".lookup." + name + ".encoding"
			d.r.add(d.at.at[path], path, "%v", err)
		}
		for column := range entries(lookup(v, "key")) {
			key := LookupKey{Column: column}
			d.into(&key.Field, "lookup", name, "key", column)
			l.Key = append(l.Key, key)
		}
		if isEmptyMapping(lookup(v, "key")) {
			path := d.path + ".lookup." + name + ".key"
			d.r.add(d.at.at[path], path, "is empty, but needs at least one column")
		}
		slices.SortFunc(l.Key, func(a, b LookupKey) int { return strings.Compare(a.Column, b.Column) })
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b Lookup) int { return strings.Compare(a.Name, b.Name) })
	return all
}
