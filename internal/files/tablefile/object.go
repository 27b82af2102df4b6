package tablefile

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file reads a table that is a single object. With the key id, the first of these shapes that fits is taken:
//
//	{"id": "a", "city": "Paris"}                      one row, because it has the key column
//	{"count": 1, "rows": [{"id": "a", ...}]}          the rows of its only array of objects
//	{"date": "2026-01-31", "rates": {"a": 1.1}}       the entries of the one object that wraps the table
//	{"a": {"city": "Paris"}, "b": "Rome", ...}        a row for each entry, or several if the entry is an array of objects

// member is a member of an object, or an item of an array.
type member struct {
	name  string
	value []byte
	line  int // on which the value begins
}

// members returns what an object or an array consists of.
func (m member) members() (all []member) {
	line, counted := m.line, 0
	for name, value := range jsonlines.Parts(m.value) {
		at := cap(m.value) - cap(value) // Parts returns slices of its argument.
		line += bytes.Count(m.value[counted:at], []byte("\n"))
		counted = at
		all = append(all, member{name, value, line})
	}
	return all
}

func (m member) isObject() bool { return m.value[0] == '{' }

func (m member) isArray() bool { return m.value[0] == '[' }

// isRows reports whether a value is an array that begins with an object.
func (m member) isRows() bool { return m.isArray() && bytes.TrimSpace(m.value[1:])[0] == '{' }

func (m member) isEmptyArray() bool { return m.isArray() && bytes.TrimSpace(m.value[1:])[0] == ']' }

// parseObject reads a text that is one valid JSON object.
func parseObject(text []byte, path string, o Options) (*Reading, error) {
	object := member{value: bytes.TrimSpace(text), line: lineAt(text, bytes.IndexByte(text, '{'))}
	entries := object.members()
	found := findRows(object, entries, o)
	table, err := found.table(path)
	if err != nil {
		return nil, err
	}
	r := &Reading{Table: table, Suits: func(other Options) bool { return findRows(object, entries, other).equals(found) }}
	if whole := (place{member: object}); table.HasEntries() && !found.equals(whole) {
		r.standsIn = func(other Options) bool {
			lacksColumn := slices.ContainsFunc(other.Read, func(name string) bool { return table.Column(name) < 0 })
			return len(other.Read) == 0 || !lacksColumn && findRows(object, entries, other).equals(whole)
		}
	}
	return r, nil
}

// place is the value that has the rows as its items or entries, or that is itself the only row.
type place struct {
	member
	isRow bool
}

// findRows chooses among the shapes of an object.
func findRows(object member, entries []member, o Options) place {
	if len(entries) <= maxColumns && object.hasAny(o.Needed) && (len(o.Read) == 0 || object.hasAny(o.Read)) {
		return place{member: object, isRow: true}
	}
	inner, isWrapped := wrapper(entries, o.Read)
	if rows, ok := only(entries, member.isRows); ok && (!isWrapped || rows.givesAny(o.Needed)) {
		return place{member: rows}
	}
	if isWrapped {
		return place{member: inner}
	}
	return place{member: object}
}

// equals compares two places in the same text.
func (p place) equals(other place) bool {
	return &p.value[0] == &other.value[0] && p.isRow == other.isRow
}

func (p place) table(path string) (*lookup.Table, error) {
	switch {
	case p.isRow:
		return tableOfRows([]member{p.member}, path)
	case p.isArray():
		return tableOfRows(p.members(), path)
	}
	return tableOfEntries(p.members(), path)
}

// mostBesideWrapper is the number of entries beyond which they must be the table itself.
const mostBesideWrapper = 100

// wrapper returns the entry that holds the table, such as models in {"models": {"a": {"price": 1}, ...}, "default": ...}.
// That is the only one which lacks the columns that are read, while its own entries have them. These must also outnumber
// the rows beside it. If no columns are read, it is the only object among single values.
func wrapper(entries []member, read []string) (member, bool) {
	if len(read) == 0 {
		inner, ok := only(entries, member.isObject)
		return inner, ok && len(entries) > 1 && !slices.ContainsFunc(entries, member.isRows)
	}
	if len(entries) > mostBesideWrapper {
		return member{}, false
	}
	rowsBeside := 0
	var others []member
	for _, entry := range entries {
		switch {
		case !entry.isObject() && !entry.isRows():
		case entry.givesAny(read):
			rowsBeside++
		case entry.isObject():
			others = append(others, entry)
		}
	}
	return only(others, func(m member) bool { return m.wrapsMoreThan(rowsBeside, read) })
}

// wrapsMoreThan reports whether more than n entries of an object give one of some columns.
func (m member) wrapsMoreThan(n int, columns []string) bool {
	for _, entry := range m.members() {
		if entry.givesAny(columns) {
			n--
		}
		if n < 0 {
			return true
		}
	}
	return false
}

// givesAny reports whether a row of an entry has one of some columns.
func (m member) givesAny(columns []string) bool {
	return slices.ContainsFunc(m.rows(), func(row member) bool { return row.hasAny(columns) })
}

// lineAt returns the line of a text that has the byte with the index i.
func lineAt(text []byte, i int) int { return 1 + bytes.Count(text[:i], []byte("\n")) }

// hasAny reports whether a value, read as a row, has one of some columns.
func (m member) hasAny(columns []string) bool {
	t := newJSONTable()
	_ = t.addRow(m.line, m.value) // tableOfRows reports the mistakes of a row.
	return namesAny(slices.Collect(maps.Keys(t.columns)), columns)
}

// only returns the member that has a property, if exactly one has it.
func only(members []member, has func(member) bool) (member, bool) {
	i := slices.IndexFunc(members, has)
	if i < 0 || slices.ContainsFunc(members[i+1:], has) {
		return member{}, false
	}
	return members[i], true
}

func tableOfRows(rows []member, path string) (*lookup.Table, error) {
	t := newJSONTable()
	for _, row := range rows {
		if err := t.addRow(row.line, row.value); err != nil {
			return nil, LineError{row.line, err}
		}
	}
	return t.table(path), nil
}

func tableOfEntries(entries []member, path string) (*lookup.Table, error) {
	var rows []member
	var names []string
	for _, entry := range entries {
		for _, row := range entry.rows() {
			rows = append(rows, row)
			names = append(names, entry.name)
		}
	}
	table, err := tableOfRows(rows, path)
	if err != nil {
		return nil, err
	}
	return table.WithEntries(names), nil
}

// rows returns the rows of an entry. A bare value becomes the column value.
func (m member) rows() []member {
	switch {
	case m.isObject():
		return []member{m}
	case m.isRows() || m.isEmptyArray():
		return m.members()
	}
	return []member{{value: fmt.Appendf(nil, `{"value":%s}`, m.value), line: m.line}}
}

// WithKey returns the table as a lookup with these key columns sees it. If the file is an object of entries, their names
// fill the first of the columns that the entries lack. Entries that all have the columns themselves go by their own cells.
func WithKey(t *lookup.Table, key []string) (*lookup.Table, *LineError) {
	if !t.HasEntries() {
		return t, nil
	}
	i := slices.IndexFunc(key, func(name string) bool { return t.Column(name) < 0 })
	if i < 0 && len(key) == 1 && hasEmptyCell(t, t.Column(key[0])) {
		i = 0
	}
	if i < 0 {
		return t, nil
	}
	if column := t.Column(key[i]); column >= 0 {
		for row := range t.Len() {
			if own := t.Cell(row, column); own != "" && own != t.Entry(row) {
				return nil, &LineError{t.Line(row), fmt.Errorf("the entry %.40q has the %s %.40q, but other entries have none, "+
					"so it is not clear which is the key. To go by the names of the entries, give the key's column a name that "+
					"no entry has, as in {entry: FIELD}. Otherwise give each entry its own %[2]s", t.Entry(row), words.Line(key[i]), own)}
			}
		}
	}
	return lookup.Shared(t, "entries in "+key[i], func() *lookup.Table {
		return t.WithEntriesIn(key[i]).WithCache(new(sync.Map))
	}), nil
}

func hasEmptyCell(t *lookup.Table, column int) bool {
	for row := range t.Len() {
		if t.Cell(row, column) == "" {
			return true
		}
	}
	return false
}
