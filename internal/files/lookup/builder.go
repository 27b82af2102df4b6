package lookup

import (
	"fmt"
	"slices"
)

// Builder collects the rows of a Table. The zero value is empty. The caller keeps each column below 4 GiB.
type Builder struct {
	names  []string
	texts  [][]byte
	bounds [][]uint32
	lines  []uint32
}

// AddColumn appends a column, in which the rows so far have no value.
func (b *Builder) AddColumn(name string) {
	b.names = append(b.names, name)
	b.texts = append(b.texts, nil)
	b.bounds = append(b.bounds, make([]uint32, len(b.lines)+1))
}

// AddRow appends a row, which must have a cell for each column.
func (b *Builder) AddRow(line int, cells []string) {
	b.lines = append(b.lines, uint32(line))
	for i := range b.names {
		b.texts[i] = append(b.texts[i], cells[i]...)
		b.bounds[i] = append(b.bounds[i], uint32(len(b.texts[i])))
	}
}

// Len returns the number of rows so far.
func (b *Builder) Len() int { return len(b.lines) }

// Table returns the rows as a table.
func (b *Builder) Table(file string, notation Notation) *Table {
	t := &Table{file: file, lines: slices.Clone(b.lines), notation: notation}
	for i, name := range b.names {
		t.columns = append(t.columns, column{name, string(b.texts[i]), slices.Clone(b.bounds[i])})
	}
	numberRepeatedNames(t.columns)
	t.digest = digestOf(t)
	return t
}

// numberRepeatedNames renames two columns called note to note_1 and note_2, so that a spec has to say which one it means.
// If they have the same cells, as the key has in the export of an SQL join, the first one keeps its name.
func numberRepeatedNames(columns []column) {
	byName := map[string][]*column{}
	for i, c := range columns {
		byName[c.name] = append(byName[c.name], &columns[i])
	}
	for name, same := range byName {
		differ := slices.ContainsFunc(same[1:], func(c *column) bool {
			return c.text != same[0].text || !slices.Equal(c.bounds, same[0].bounds)
		})
		for i, c := range same {
			if differ || i > 0 {
				c.name = fmt.Sprintf("%s_%d", name, i+1)
			}
		}
	}
}

// Of returns the table of a file in the [Standard] notation that has its header on the first line.
func Of(file string, columns []string, rows ...[]string) *Table {
	var b Builder
	for _, name := range columns {
		b.AddColumn(name)
	}
	for i, cells := range rows {
		b.AddRow(i+2, cells)
	}
	return b.Table(file, Standard{})
}
