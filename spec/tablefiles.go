package spec

// This file reads the tables that lookups name. A spec carries their rows, so nothing reads the files later, and a
// reload sees when they change.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/exprsyntax"
	tables "github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/specpath"
	"github.com/aggrun/aggrun/internal/files/tablefile"
)

// tableUse is a lookup together with its place in the spec.
type tableUse struct {
	*Lookup
	pipeline *Pipeline
	source   Source

	// readTables sets these.
	fileName string // the path of the table from the working directory
	options  tablefile.Options
}

// tableUses returns all lookups of a spec.
func tableUses(s *Spec) (uses []tableUse) {
	for i := range s.Pipelines {
		for _, src := range s.Pipelines[i].Sources {
			for j := range src.Lookups {
				uses = append(uses, tableUse{Lookup: &src.Lookups[j], pipeline: &s.Pipelines[i], source: src})
			}
		}
	}
	return uses
}

// readTables fills in the tables of all lookups.
func readTables(s *Spec) (errs Errors) {
	type encodedFile struct{ path, encoding string }
	byFile := map[encodedFile][]tableUse{}
	for _, use := range tableUses(s) {
		name, err := specpath.Resolve(use.pipeline.Pos(use.path("file")).File, use.File)
		if err != nil {
			errs = append(errs, use.errorf("file", "%v", err))
			continue
		}
		use.fileName = name
		use.options = use.findOptions()
		file := encodedFile{realPath(use.fileName), use.Encoding}
		byFile[file] = append(byFile[file], use)
	}
	for _, uses := range byFile {
		errs = append(errs, readTableFile(uses)...)
	}
	return errs
}

// readTableFile reads the one file that all uses name. Each lookup gets the rows that it would find alone, so that one
// pipeline does not change the results of another. Those that find the same rows share them.
//
// A lookup whose columns do not single out a section, because it reads only its key, for example, is an error if the other
// lookups show that the file has sections. Alone it would take the names of the sections for its keys.
func readTableFile(uses []tableUse) (errs Errors) {
	joint, err := tablefile.Read(uses[0].fileName, jointOptions(uses))
	if _, isOfRows := errors.AsType[tablefile.LineError](err); err != nil && !isOfRows {
		return Errors{uses[0].unreadable(err)}
	}
	if err == nil { // Otherwise, a lookup that cannot read its own rows reports the cause below.
		suited, others := splitBy(joint.Suits, uses)
		var unsure []tableUse
		if len(others) > 0 && joint.HasEntries() { // The file has sections, and a key alone does not choose among them.
			unsure, suited = splitBy(func(o tablefile.Options) bool { return len(o.Read) == 0 }, suited)
		}
		sectionless, others := splitBy(joint.StandsIn, others)
		for _, use := range slices.Concat(unsure, sectionless) {
			errs = append(errs, use.errorf("file", "%s has several sections, and the columns that this lookup reads do not show "+
				"which one it means. Move its rows to a file of their own", use.fileName))
		}
		errs = append(errs, shareTable(joint.Table, suited)...)
		uses = others
	}
	for len(uses) > 0 {
		first := uses[0]
		found, err := tablefile.Read(first.fileName, first.options)
		if err != nil {
			return append(errs, first.unreadable(err))
		}
		suited, others := splitBy(found.Suits, uses[1:])
		errs = append(errs, shareTable(found.Table, slices.Insert(suited, 0, first))...)
		uses = others
	}
	return errs
}

func jointOptions(uses []tableUse) (joint tablefile.Options) {
	for _, use := range uses {
		own := use.options
		joint.Needed = sortedSet(append(joint.Needed, own.Needed...))
		joint.Read = sortedSet(append(joint.Read, own.Read...))
		joint.Encoding = own.Encoding
	}
	return joint
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// splitBy separates the lookups whose options pass a test. It tests equal options once, since that can scan the file.
func splitBy(test func(tablefile.Options) bool, uses []tableUse) (passed, others []tableUse) {
	passes := map[string]bool{}
	for _, use := range uses {
		key := fmt.Sprintf("%q", use.options)
		if _, isKnown := passes[key]; !isKnown {
			passes[key] = test(use.options)
		}
		if passes[key] {
			passed = append(passed, use)
		} else {
			others = append(others, use)
		}
	}
	return passed, others
}

func (u tableUse) unreadable(err error) Error {
	inLine, hasLine := errors.AsType[tablefile.LineError](err)
	switch {
	case hasLine:
		return errorInTable(u.fileName, inLine)
	case errors.Is(err, fs.ErrNotExist) && !filepath.IsAbs(u.File):
		return u.errorf("file", "cannot read %s: %s; the path is relative to the spec file", u.fileName, reason(err))
	}
	return u.errorf("file", "cannot read %s: %s", u.fileName, reason(err))
}

// shareTable gives a table to some lookups, and checks it for each of them.
func shareTable(table *tables.Table, uses []tableUse) (errs Errors) {
	name := table.File()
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
	if table.Len() == 0 && len(errs) == 0 && len(uses) > 0 {
		return Errors{uses[0].errorf("file", "%s has no rows, so no record would find a match. Check that the file is "+
			"complete. If the table is meant to be empty, add a row with a key that no record has", name)}
	}
	return errs
}

func (u tableUse) path(field string) string { return u.source.Path + ".lookup." + u.Name + "." + field }

func (u tableUse) errorf(field, format string, args ...any) Error {
	return u.pipeline.Errorf(u.path(field), format, args...)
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

// findOptions returns the columns by which the rows of the lookup are found in its file.
func (u tableUse) findOptions() tablefile.Options {
	needed := sortedSet(slices.Collect(maps.Values(u.columns())))
	read := slices.DeleteFunc(u.readColumns(), func(column string) bool { return tables.Find(needed, column) >= 0 })
	return tablefile.Options{Needed: needed, Read: sortedSet(read), Encoding: u.Encoding}
}

// readColumns returns the columns that the pipeline reads. A condition of expect must not change a number, so it counts
// only if nothing else reads the table.
func (u tableUse) readColumns() []string {
	fields := slices.Concat(u.pipeline.GroupBy, u.pipeline.Series, u.source.Fields, exprsyntax.Paths(u.source.Where))
	for _, named := range slices.Concat(u.source.Derive, u.pipeline.Aggregates) {
		fields = append(fields, exprsyntax.Paths(named.Text)...)
	}
	for _, other := range u.source.Lookups {
		for _, k := range other.Key {
			fields = append(fields, k.Field)
		}
	}
	if u.namesIn(fields) == nil {
		for _, condition := range u.source.Expect {
			fields = append(fields, exprsyntax.Paths(condition)...)
		}
	}
	return u.namesIn(fields)
}

// namesIn returns the names of the lookup's columns that are among fields.
func (u tableUse) namesIn(fields []string) (names []string) {
	for _, field := range fields {
		if name, ok := strings.CutPrefix(field, u.Name+"."); ok {
			names = append(names, name)
		}
	}
	return names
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
