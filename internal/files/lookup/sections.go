package lookup

import (
	"fmt"
	"slices"
	"strings"
)

// SectionDoubt returns a doubt if an entry that was taken for a row has one of some columns only further down. That is so
// for models and price in {"models": {"a": {"price": 2}}, "default": {"price": 1}}. A nested column that is itself among
// the columns shows that the entry is meant as a row.
func (t *Table) SectionDoubt(read []string) *Doubt {
	if !t.HasEntries() {
		return nil
	}
	var columns []int
	for _, name := range read {
		columns = append(columns, t.Column(name))
	}
	for i, nested := range t.columns {
		for _, column := range columns {
			if column < 0 || slices.Contains(columns, i) || !strings.HasSuffix(nested.name, "."+t.columns[column].name) {
				continue
			}
			for row := range t.Len() {
				if nested.cell(row) != "" && t.Cell(row, column) == "" {
					return &Doubt{Line: t.Line(row), Msg: fmt.Sprintf("The entry %.40q was read as one row without %.40q, "+
						"although it has %.80q. Give each section its own lookup, and if this warning stays, its own file",
						t.Entry(row), t.columns[column].name, nested.name)}
				}
			}
		}
	}
	return nil
}
