package spec

// This file checks that a table has the columns of its lookups, and that its ids are intact.

import (
	"slices"

	tables "github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/tablefile"
	"github.com/aggrun/aggrun/internal/report/words"
)

func (u tableUse) missingColumns() (errs Errors) {
	have := u.Table.Columns()
	for field, column := range u.columns() {
		if len(have) == 0 || u.Table.Column(column) >= 0 {
			continue
		}
		errs = append(errs, u.errorf(field, "%s has no column %s; its %s %s%s", u.Table.File(), column,
			words.Choose(len(have), "only column is", "columns are"), words.Line(words.List(have, 20)), u.hintFor(field, column)))
	}
	return errs
}

// hintFor returns the end of the message about a missing column, which names the most likely cause.
func (u tableUse) hintFor(field, column string) string {
	similar := didYouMean(Suggest(column, u.Table.Columns()))
	header := tablefile.HeaderDoubt(u.Table)
	const rename = ". If the column and the field have different names, write the key as {COLUMN: FIELD}"
	mayLackHeader := u.Table.Len() == 0 // The rows of a CSV file are not read if no line has a needed column.
	switch encoding := u.Table.EncodingDoubt(); {
	case similar != "":
		return similar
	case encoding != nil:
		return ". " + encoding.Msg
	case header != "" && mayLackHeader:
		return ". " + header
	case field != "since" && mayLackHeader:
		return rename + ". If these are values rather than names, add a header line to the file"
	case field != "since":
		return rename
	}
	return ""
}

// columnsIn returns the columns of the lookup that are among fields.
func (u tableUse) columnsIn(fields ...string) (columns []int) {
	for _, name := range u.namesIn(fields) {
		columns = append(columns, u.Table.Column(name))
	}
	return columns
}

// damagedIDs checks the columns whose cells identify something: keys, groups, and the keys of other lookups.
func damagedIDs(table *tables.Table, uses []tableUse) (errs Errors) {
	// Rows with equal cells in a grouping column belong together. Other keys may list several spellings on purpose.
	var keys, grouping []int
	for _, u := range uses {
		grouping = slices.Concat(grouping, u.columnsIn(u.pipeline.GroupBy...), u.columnsIn(u.pipeline.Series...))
		for _, k := range u.Key {
			keys = append(keys, table.Column(k.Column))
			if u.Since != "" {
				grouping = append(grouping, table.Column(k.Column))
			}
		}
		for _, other := range u.source.Lookups {
			for _, k := range other.Key {
				keys = append(keys, u.columnsIn(k.Field)...)
			}
		}
	}
	report := func(e *tablefile.LineError) {
		if e != nil {
			errs = append(errs, errorInTable(table.File(), *e))
		}
	}
	for column := range table.Columns() {
		isGrouping := slices.Contains(grouping, column)
		if isGrouping || slices.Contains(keys, column) {
			report(tablefile.RoundedID(table, column))
		}
		if isGrouping {
			report(tablefile.LookAlike(table, column))
		}
	}
	return errs
}

func errorInTable(file string, e tablefile.LineError) Error {
	return errorf(Position{file, e.Line, 1}, "", "%v", e.Err)
}
