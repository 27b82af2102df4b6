package planner

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/lookup"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/join"
)

// This file identifies the rows of lookup tables, so that a later version can tell whether an edit concerns the records
// that have been read (see checkpoint/tables.go).

// UsedTable is a lookup of which the spec reads columns.
type UsedTable struct {
	*Lookup
	// InCounters says that the argument of increase, rate or delta depends on the table.
	InCounters bool

	allColumns, usedColumns join.History
}

// hashTables fills in the UsedTables of a compiled source.
func (d *sourceCompiler) hashTables() {
	for _, l := range d.Lookups {
		if len(l.Columns) == 0 {
			continue
		}
		d.UsedTables = append(d.UsedTables, UsedTable{
			Lookup:      l,
			InCounters:  d.feedsCounter(l),
			allColumns:  l.history(l.Spec.Table.Columns()),
			usedColumns: l.history(l.Columns),
		})
	}
}

func (l *Lookup) history(columns []string) join.History {
	key := fmt.Sprintf("history %q %q %q %q", l.Spec.Key, l.Spec.Since, l.zone.Name, columns)
	return lookup.Shared(l.Spec.Table, key, func() join.History { return join.NewHistory(l.Spec.Table, l.Index, columns) })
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
			InWhere:     t.InWhere,
		})
	}
	return marks
}

func (p Opened) tableMarksOf(topic string, through int64) []checkpoint.TableMark {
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
