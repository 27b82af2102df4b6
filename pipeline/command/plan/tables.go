package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
)

// This file compares the lookup tables of a version with those of its base.

// eachKeptSource calls visit once for each source of the next version that continues a source of the base.
func (c *change) eachKeptSource(visit func(old, next *planner.Source)) {
	visited := map[int]bool{}
	for _, t := range c.base.topics {
		if source, ok := c.next.sourceOf(t); ok && !visited[source] {
			visited[source] = true
			visit(c.base.Plan.Sources[t.source], c.next.Plan.Sources[source])
		}
	}
}

// editedTables returns the tables whose rows differ from those of the base at any time.
func (c *change) editedTables() (tables []planner.UsedTable) {
	c.eachKeptSource(func(old, next *planner.Source) {
		marks := checkpoint.EditedSince(old.TableMarks(math.MaxInt64), next.TableMarks(math.MaxInt64))
		tables = append(tables, next.TablesOf(marks)...)
	})
	return tables
}

// backdating says from the two tables alone whether edits of dated tables reach windows that can still be revised.
func (c *change) backdating() []openwindows.Cost {
	now := time.Now().UnixNano()
	var tables []planner.UsedTable
	earliest := int64(math.MaxInt64)
	c.eachKeptSource(func(old, next *planner.Source) {
		marks := checkpoint.EditedSince(old.TableMarks(now), next.TableMarks(now))
		for _, t := range next.TablesOf(marks) {
			before := slices.IndexFunc(old.UsedTables, func(o planner.UsedTable) bool { return o.ID() == t.ID() })
			tables = append(tables, t)
			earliest = min(earliest, compareRows(old.UsedTables[before].Lookup, t.Lookup).earliest)
		}
	})
	if slices.ContainsFunc(tables, func(t planner.UsedTable) bool { return !t.IsDated() }) {
		return nil // No written window is revised any more.
	}
	return openwindows.OfBackdating(c.next.Plan, tables, earliest, now)
}

// describeEdits replaces the digests of edited tables in the details by the rows that differ.
func (c *change) describeEdits() {
	c.eachKeptSource(func(old, next *planner.Source) {
		for _, l := range next.Lookups {
			before := slices.IndexFunc(old.Lookups, func(o *planner.Lookup) bool { return o.Spec.Name == l.Spec.Name })
			detail := slices.IndexFunc(c.entry.Details, func(d Detail) bool { return d.Name == l.Path+" rows" })
			if before >= 0 && detail >= 0 {
				c.entry.Details[detail].Text = compareRows(old.Lookups[before], l).String()
			}
		}
	})
}

// tableDiff is how two versions of a table differ. A row is identified by its key and its since.
type tableDiff struct {
	added, changed, removed    []string // the key of each such row
	newColumns, removedColumns []string
	earliest                   int64 // the least since of these rows, in ns
}

func compareRows(old, next *planner.Lookup) tableDiff {
	was, is := old.Spec.Table, next.Spec.Table
	d := tableDiff{
		newColumns:     without(is.Columns(), was.Columns()),
		removedColumns: without(was.Columns(), is.Columns()),
		earliest:       math.MaxInt64,
	}
	type pair struct{ old, next int }
	var shared []pair
	for i, name := range is.Columns() {
		isSince := next.Spec.Since != "" && i == is.Column(next.Spec.Since) // Another spelling of a time is no change.
		if was.Column(name) >= 0 && !isSince {
			shared = append(shared, pair{was.Column(name), i})
		}
	}
	// A cell that is only written in another way, such as $3.50 for 3.5, is no change if the spec reads it as a number.
	oldReadings, nextReadings := readingsByColumn(old), readingsByColumn(next)
	sameValues := func(column pair, oldRow, nextRow int) bool {
		isSame := func(a, b join.Reading) bool {
			return a.Form == b.Form && bytes.Equal(a.AppendValue(nil, oldRow), b.AppendValue(nil, nextRow))
		}
		isRead := len(nextReadings[column.next]) > 0
		return isRead && slices.EqualFunc(oldReadings[column.old], nextReadings[column.next], isSame)
	}
	note := func(rows *[]string, key string, v join.Version) {
		*rows = append(*rows, key)
		d.earliest = min(d.earliest, v.Since)
	}
	for key, versions := range next.Index.Keys() {
		for _, v := range versions {
			row := rowSince(old.Index.Versions(key), v.Since)
			differs := func(column pair) bool {
				return was.Cell(row, column.old) != is.Cell(v.Row, column.next) && !sameValues(column, row, v.Row)
			}
			if row == join.None {
				note(&d.added, key, v)
			} else if slices.ContainsFunc(shared, differs) {
				note(&d.changed, key, v)
			}
		}
	}
	for key, versions := range old.Index.Keys() {
		for _, v := range versions {
			if rowSince(next.Index.Versions(key), v.Since) == join.None {
				note(&d.removed, key, v)
			}
		}
	}
	return d
}

// readingsByColumn returns the Readings of a lookup by the index of their column.
func readingsByColumn(l *planner.Lookup) map[int][]join.Reading {
	readings := map[int][]join.Reading{}
	for _, r := range l.Readings {
		column := l.Spec.Table.Column(r.Column)
		readings[column] = append(readings[column], r)
	}
	return readings
}

// rowSince returns the row that begins exactly at a time, or join.None.
func rowSince(versions []join.Version, since int64) int {
	i, found := slices.BinarySearchFunc(versions, since, func(v join.Version, t int64) int { return cmp.Compare(v.Since, t) })
	if !found {
		return join.None
	}
	return versions[i].Row
}

// String returns a text such as `1 added ("m7"), 0 changed, 0 removed`.
func (d tableDiff) String() string {
	text := countRows(d.added, "added") + ", " + countRows(d.changed, "changed") + ", " + countRows(d.removed, "removed")
	if d.earliest != math.MinInt64 && d.earliest != math.MaxInt64 {
		text += "; no record before " + time.Unix(0, d.earliest).UTC().Format(time.RFC3339) + " is affected"
	}
	if len(d.newColumns) > 0 {
		text += "; new " + words.Noun(len(d.newColumns), "column") + " " + list(d.newColumns)
	}
	if len(d.removedColumns) > 0 {
		text += "; removed " + words.Noun(len(d.removedColumns), "column") + " " + list(d.removedColumns)
	}
	return text
}

// countRows counts some rows, and shows the first few of their keys.
func countRows(keys []string, what string) string {
	const mostShown = 3
	if len(keys) == 0 {
		return "0 " + what
	}
	var shown []string
	for _, key := range slices.Compact(slices.Clone(keys)) {
		if len(shown) == mostShown {
			shown = append(shown, "...")
			break
		}
		shown = append(shown, join.ShowKey(key))
	}
	return fmt.Sprintf("%d %s (%s)", len(keys), what, strings.Join(shown, ", "))
}
