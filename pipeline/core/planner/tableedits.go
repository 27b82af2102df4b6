package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/join"
)

// This file identifies the rows of lookup tables, so that a later version can tell whether an edit concerns the records
// that have been read (see checkpoint/tables.go).

// UsedTable is a lookup of which the spec reads columns.
type UsedTable struct {
	*Lookup
	// InCounters says that the argument of increase, rate or delta depends on the table.
	InCounters bool

	allColumns, usedColumns, values join.History
}

// hashTables fills in the UsedTables of a compiled source.
func (d *sourceCompiler) hashTables() {
	for _, l := range d.Lookups {
		if len(l.Columns) == 0 {
			continue
		}
		l.Readings = d.readingsOf(l)
		d.UsedTables = append(d.UsedTables, UsedTable{
			Lookup:      l,
			InCounters:  d.feedsCounter(l),
			allColumns:  l.history(l.Spec.Table.Columns()),
			usedColumns: l.history(l.Columns),
			values:      l.valueHistory(),
		})
	}
}

func (l *Lookup) history(columns []string) join.History {
	key := fmt.Sprintf("history %q %q %q %q", l.Spec.Key, l.Spec.Since, l.zone.Name, columns)
	return lookup.Shared(l.Spec.Table, key, func() join.History { return join.NewHistory(l.Spec.Table, l.Index, columns) })
}

// readingsOf returns the Readings of a lookup.
func (d *sourceCompiler) readingsOf(l *Lookup) (readings []join.Reading) {
	for _, in := range d.instances {
		if in.lookup == l && in.cells != nil {
			_, column := d.lookupOf(in.name)
			readings = append(readings, join.Reading{Column: column, Form: cellForms[in.as], Cells: in.cells})
		}
	}
	compare := func(a, b join.Reading) int {
		return cmp.Or(cmp.Compare(a.Column, b.Column), cmp.Compare(a.Form, b.Form))
	}
	slices.SortFunc(readings, compare)
	return slices.CompactFunc(readings, func(a, b join.Reading) bool { return compare(a, b) == 0 })
}

func (l *Lookup) valueHistory() join.History {
	key := fmt.Sprintf("values %q %q %q", l.Spec.Key, l.Spec.Since, l.zone.Name)
	for _, r := range l.Readings {
		key += fmt.Sprintf(" %q %d", r.Column, r.Form)
	}
	return lookup.Shared(l.Spec.Table, key, func() join.History { return join.NewValueHistory(l.Index, l.Readings) })
}

// ID returns the checkpoint.TableMark.Lookup of the table.
func (t UsedTable) ID() uint32 { return uint32(t.Digest) }

// TableMarks returns a mark for each of UsedTables, which covers its rows up to an event time.
func (s *Source) TableMarks(through int64) (marks []checkpoint.TableMark) {
	for _, t := range s.UsedTables {
		marks = append(marks, checkpoint.TableMark{
			Lookup:      t.ID(),
			AllColumns:  t.allColumns.Through(through),
			UsedColumns: t.usedColumns.Through(through),
			Values:      t.values.Through(through),
			HasValues:   true,
			InWhere:     t.InWhere,
			IsDated:     t.IsDated(),
		})
	}
	return marks
}

func (p *Plan) tableMarksOf(topic string, through int64) []checkpoint.TableMark {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].TableMarks(through)
	}
	return nil
}

// TablesOf returns the tables of a source that some of its marks stand for.
func (s *Source) TablesOf(marks []checkpoint.TableMark) (tables []UsedTable) {
	for _, t := range s.UsedTables {
		for _, m := range marks {
			if m.Lookup == t.ID() {
				tables = append(tables, t)
			}
		}
	}
	return tables
}

// IsDated reports whether the table has a since column, and so describes the past as well as the present.
func (t UsedTable) IsDated() bool { return t.Spec.Since != "" }

// DatedTablesPlaceRecords reports whether a table with since decides which records count, or in which group.
func (p *Plan) DatedTablesPlaceRecords() bool {
	places := func(t UsedTable) bool { return t.IsDated() && (t.InWhere || t.InGroups) }
	return slices.ContainsFunc(p.Sources, func(s *Source) bool { return slices.ContainsFunc(s.UsedTables, places) })
}

// HasTableThatBeginsAfter reports whether all rows of some table with since take effect after an event time.
func (p *Plan) HasTableThatBeginsAfter(at int64) bool {
	beginsLater := func(t UsedTable) bool { return t.IsDated() && t.values.BeginsAfter(at) }
	return slices.ContainsFunc(p.Sources, func(s *Source) bool { return slices.ContainsFunc(s.UsedTables, beginsLater) })
}
