package spec

// This file reads the tables that lookups name. A spec carries their rows, so nothing reads the files later, and a
// reload sees when they change.

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	tables "github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/tablefile"
	"github.com/aggrun/aggrun/internal/report/words"
)

// tableUse is a lookup together with its place in the spec.
type tableUse struct {
	*Lookup
	pipeline *Pipeline
	source   Source
}

// readTables fills in the tables of all lookups. It reads each file once, unless lookups give it different encodings.
func readTables(s *Spec) (errs Errors) {
	type encodedFile struct{ path, encoding string }
	byFile := map[encodedFile][]tableUse{}
	for i := range s.Pipelines {
		for _, src := range s.Pipelines[i].Sources {
			for j := range src.Lookups {
				use := tableUse{&src.Lookups[j], &s.Pipelines[i], src}
				file := encodedFile{realPath(use.fileName()), use.Encoding}
				byFile[file] = append(byFile[file], use)
			}
		}
	}
	for _, uses := range byFile {
		errs = append(errs, readTable(uses)...)
	}
	return errs
}

// readTable reads the one file that all uses name.
func readTable(uses []tableUse) (errs Errors) {
	var needed, read []string
	for _, use := range uses {
		read = append(read, use.readColumns()...)
		for _, column := range use.columns() {
			needed = append(needed, column)
		}
	}
	slices.Sort(needed)

	first := uses[0]
	name := first.fileName()
	table, err := tablefile.Read(name, tablefile.Options{Needed: slices.Compact(needed), Read: read, Encoding: first.Encoding})
	inLine, hasLine := errors.AsType[tablefile.LineError](err)
	switch {
	case hasLine:
		return Errors{errorInTable(name, inLine)}
	case errors.Is(err, fs.ErrNotExist) && !filepath.IsAbs(first.File):
		return Errors{first.errorf("file", "cannot read %s: %s; the path is relative to the spec file", name, reason(err))}
	case err != nil:
		return Errors{first.errorf("file", "cannot read %s: %s", name, reason(err))}
	}

	byTable := map[*tables.Table][]tableUse{}
	for _, use := range uses {
		keyed, wrong := tablefile.WithKey(table, use.selectingColumns())
		if wrong != nil {
			return Errors{errorInTable(name, *wrong)}
		}
		use.Table = keyed
		byTable[keyed] = append(byTable[keyed], use)
		errs = append(errs, use.missingColumns()...)
	}
	for keyed, uses := range byTable {
		errs = append(errs, damagedIDs(keyed, uses)...)
	}
	if table.Len() == 0 && len(errs) == 0 {
		return Errors{first.errorf("file", "%s has no rows, so no record would find a match. Check that the file is "+
			"complete. If the table is meant to be empty, add a row with a key that no record has", name)}
	}
	return errs
}

func (u tableUse) path(field string) string { return u.source.Path + ".lookup." + u.Name + "." + field }

func (u tableUse) errorf(field, format string, args ...any) Error {
	return u.pipeline.Errorf(u.path(field), format, args...)
}

// fileName returns the path of the table from the working directory.
func (u tableUse) fileName() string {
	name := filepath.FromSlash(u.File)
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(u.pipeline.Pos(u.path("file")).File), name)
}

// columns returns the columns that the lookup's definition names, by the path of their setting.
func (u tableUse) columns() map[string]string {
	columns := map[string]string{}
	for _, k := range u.Key {
		columns["key."+k.Column] = k.Column
	}
	if u.Since != "" {
		columns["since"] = u.Since
	}
	return columns
}

// readColumns returns the names that follow that of the lookup in the pipeline's expressions and groups, apart from the
// columns that select a row. Nothing has been parsed yet, so this is a search in the text, and only serves as a hint.
func (u tableUse) readColumns() (columns []string) {
	texts := slices.Concat(u.pipeline.GroupBy, u.pipeline.Series, u.source.Fields, []string{u.source.Where})
	for _, named := range slices.Concat(u.source.Derive, u.pipeline.Aggregates) {
		texts = append(texts, named.Text)
	}
	for _, other := range u.source.Lookups {
		for _, k := range other.Key {
			texts = append(texts, k.Field)
		}
	}
	selecting := slices.Collect(maps.Values(u.columns()))
	reference := regexp.MustCompile(`(?:^|[^\pL\pN_.])` + regexp.QuoteMeta(u.Name) + `\.([\pL\pN_.]+)`)
	for _, match := range reference.FindAllStringSubmatch(strings.Join(texts, "\n"), -1) {
		if tables.Find(selecting, match[1]) < 0 {
			columns = append(columns, match[1])
		}
	}
	return columns
}

// selectingColumns returns the columns of the key, or the since column if the time alone selects a row.
func (u tableUse) selectingColumns() (columns []string) {
	for _, k := range u.Key {
		columns = append(columns, k.Column)
	}
	if columns == nil {
		return []string{u.Since}
	}
	return columns
}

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
	for _, field := range fields {
		if name, ok := strings.CutPrefix(field, u.Name+"."); ok {
			columns = append(columns, u.Table.Column(name))
		}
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
