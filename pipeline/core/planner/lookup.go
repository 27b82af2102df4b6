package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles the entries of source.lookup: the index of each table, and where the values of its key come from.
// lookupcolumns.go offers the columns to expressions, lookupuses.go checks where they are used, and joiner.go evaluates them.
// lookupreliance.go finds out which misses matter.

// Lookup is a compiled entry of source.lookup.
type Lookup struct {
	Spec spec.Lookup
	Path string // in the spec, such as source.lookup.meter
	// Digest identifies the definition. It depends neither on the rows nor on the file's path. It does include the name,
	// because nothing else tells day.price from night.price if both tables have the same key.
	Digest uint64
	Index  *join.Index
	// Columns has the names by which the spec reads columns, sorted. A lookup without any is never evaluated.
	Columns []string
	// Readings has these columns in each form in which they are read, sorted by name and form.
	Readings []join.Reading
	// These say whether where, group_by and series depend on the table, also through derived fields and other lookups.
	InWhere, InGroups, InSeries bool
	// ExpectsMisses says that the spec provides for records without a row, so that they deserve no warning.
	ExpectsMisses bool
	// ExpectsMatches says that it deserves a warning if the table matches no record at all (see NoMatch).
	ExpectsMatches bool
	// IsFallback says that only some records need the table, and that another table decides which.
	IsFallback bool
	// Mispricing says why the dated rows of the table distort the results of a counter, or is "" (prices.go).
	Mispricing string
	// Computed has the columns whose empty cells can be misses.
	Computed []ComputedColumn

	position  int   // in Source.Lookups
	instances []int // of its columns, as indexes in Source.instances
	zone      join.Zone
	keys      []GroupColumn // by Spec.Key
	// reads has what decides the row of a record: the values of the key, and the event time under since. It is nil until
	// bindKeys has run.
	reads []expression.Read
}

// compileLookups indexes the tables of a source. If it returns errors, the lookups cannot be used.
func (d *sourceCompiler) compileLookups() (errs spec.Errors) {
	window := d.plan.Spec.Window
	for i, written := range d.Spec.Lookups {
		l := &Lookup{Spec: written, Path: d.Spec.Path + ".lookup." + written.Name, position: i}
		l.zone = join.Zone{Name: zoneOf(window), Clock: timestring.NewZone(window.Clock())}
		d.Lookups = append(d.Lookups, l)
		errs = append(errs, d.indexTable(l)...)
	}
	acyclic := map[*Lookup]bool{}
	for _, l := range d.Lookups {
		if cycle := d.findCycle(l, nil, acyclic); cycle != nil {
			return append(errs, cycle...)
		}
	}
	return append(errs, d.checkLookupNames()...)
}

func (d *sourceCompiler) indexTable(l *Lookup) (errs spec.Errors) {
	table := l.Spec.Table
	if table == nil {
		return spec.Errors{d.plan.Spec.Errorf(l.Path+".file", "the table %s has not been read. Load the spec with spec.Load", l.Spec.File)}
	}
	find := func(at, name string) int {
		if table.Column(name) < 0 {
			errs = append(errs, d.plan.Spec.Errorf(l.Path+at, "%s", d.noColumn(l, name)))
		}
		return table.Column(name)
	}
	definition := join.Definition{Since: join.None, Zone: l.zone}
	for _, key := range l.Spec.Key {
		definition.Key = append(definition.Key, find(".key."+key.Column, key.Column))
	}
	if l.Spec.Since != "" {
		definition.Since = find(".since", l.Spec.Since)
	}
	if errs != nil {
		return errs
	}
	index, mistakes := join.NewIndex(table, definition)
	l.Index = index
	d.errs = append(d.errs, d.errorsInRows(l, "", mistakes)...)
	return nil
}

// checkRepeatedKeys refuses rows that have the same key, but give the spec different values. The instances of all
// columns must be known.
func (d *sourceCompiler) checkRepeatedKeys() (errs spec.Errors) {
	for _, l := range d.Lookups {
		errs = append(errs, d.errorsInRows(l, "", l.Index.Disagreements(d.readingsOf(l)))...)
	}
	return errs
}

func (s *Source) noColumn(l *Lookup, name string) string {
	if strings.Contains(name, "??") {
		return "this setting takes the name of a field, not an expression. To give a column a default, " +
			"define it under source.derive and use that name here"
	}
	columns := l.Spec.Table.Columns()
	hint := s.DidYouMeanField(l.Spec.Name+".", name, columns)
	message := fmt.Sprintf("%s has no column %s%s. Its columns are %s", l.Spec.File, name, hint, words.List(columns, 12))
	return words.Line(message + l.encodingHint())
}

// encodingHint ends a message about a table that may have been decoded wrongly, and is "" for other tables.
func (l *Lookup) encodingHint() string {
	if doubt := l.Spec.Table.EncodingDoubt(); doubt != nil {
		return ". " + doubt.Msg
	}
	return ""
}

// errorsInRows returns errors that point to lines of a table's file.
func (d *sourceCompiler) errorsInRows(l *Lookup, prefix string, mistakes []join.Mistake) (errs spec.Errors) {
	for _, m := range mistakes {
		e := d.plan.Spec.Errorf(l.Path, "%s%s%s", prefix, m.Msg, l.encodingHint())
		e.Pos = spec.Position{File: l.Spec.Table.File(), Line: l.Spec.Table.Line(m.Row), Column: 1}
		errs = append(errs, e)
	}
	return errs
}

// findCycle reports a lookup whose key needs its own row. A cycle through a derived field is found by order.
func (d *sourceCompiler) findCycle(l *Lookup, path []string, acyclic map[*Lookup]bool) spec.Errors {
	if i := slices.Index(path, l.Spec.Name); i >= 0 {
		return spec.Errors{d.plan.Spec.Errorf(l.Path+".key", "the key of %s depends on its own table (%s needs %[1]s). "+
			"To use a field of the record that begins with this name, give the lookup a different name",
			l.Spec.Name, strings.Join(path[i:], " needs "))}
	}
	for _, key := range l.Spec.Key {
		other, _ := d.lookupOf(key.Field)
		if other == nil || acyclic[other] {
			continue
		}
		if cycle := d.findCycle(other, append(path, l.Spec.Name), acyclic); cycle != nil {
			return cycle
		}
	}
	acyclic[l] = true
	return nil
}

// throughLookups replaces each column among some names by the names that the key of its lookup needs.
func (s *Source) throughLookups(names []expression.Read) (needed []expression.Read) {
	for _, r := range names {
		l, _ := s.lookupOf(r.Name)
		if l == nil {
			needed = append(needed, r)
			continue
		}
		for _, key := range l.Spec.Key {
			needed = append(needed, s.throughLookups([]expression.Read{{Name: key.Field, Offset: r.Offset}})...)
		}
	}
	return needed
}

// keyName returns the name outside the source of a key's field. A field that map renames may go by either name.
func (s *Source) keyName(key spec.LookupKey) string { return cmp.Or(s.Spec.Map[key.Field], key.Field) }

// digestOfLookup computes Lookup.Digest, which is stored. The derived fields of the key must have been checked.
func (s *Source) digestOfLookup(l *Lookup) uint64 {
	parts := []any{"lookup", l.Spec.Name, l.Spec.Since}
	for _, key := range l.Spec.Key {
		parts = append(parts, key.Column, s.digestOutside(s.keyName(key)))
	}
	return digest(parts...)
}

// bindKeys gives the values of a lookup's key their columns, unless they have them. They are read like those of group_by.
func (d *sourceCompiler) bindKeys(l *Lookup) {
	if l.reads != nil {
		return
	}
	l.Digest = d.digestOfLookup(l)
	for _, key := range l.Spec.Key {
		at := l.Path + ".key." + key.Column
		g, wrong := d.namedColumn(at, d.keyName(key), false, false)
		if _, entries := stream.ObjectOf(key.Field); entries || stream.HasEvery(key.Field) {
			wrong = key.Field + " has several values per record, but a key needs a single one"
		}
		if wrong != "" {
			d.errs = append(d.errs, d.plan.Spec.Errorf(at, "%s", wrong))
		}
		l.keys = append(l.keys, g)
		if g.derived.name == "" {
			l.reads = append(l.reads, expression.Read{Name: cmp.Or(g.path, key.Field), Type: expression.Value})
			continue
		}
		l.reads = append(l.reads, expression.Read{Name: g.derived.name, Type: g.derived.as})
		if g.Kind == GroupNumber {
			l.reads = append(l.reads, expression.Read{Name: g.derived.name, Type: expression.Rest})
		}
	}
	if l.Spec.Since != "" {
		l.reads = append(l.reads, expression.Read{Name: spec.OwnTime, Type: expression.Seconds, Clock: true})
	}
}

// NumberDoubts returns a doubt for each column whose cells may not be the numbers that the spec gets.
func (l *Lookup) NumberDoubts() []lookup.Doubt { return join.Doubts(l.Spec.Table, l.Readings) }

// ReadsTables reports whether a source of the plan has a lookup.
func (p *Plan) ReadsTables() bool {
	return slices.ContainsFunc(p.Sources, func(s *Source) bool { return len(s.Lookups) > 0 })
}

// SameLookup returns the plan's copy of a lookup of another window size.
func (p *Plan) SameLookup(other *Lookup) *Lookup {
	for _, s := range p.Sources {
		for _, l := range s.Lookups {
			if l.Path == other.Path {
				return l
			}
		}
	}
	return other
}

// lookupKeys returns the values of the keys of all lookups.
func (s *Source) lookupKeys() (keys []GroupColumn) {
	for _, l := range s.Lookups {
		keys = append(keys, l.keys...)
	}
	return keys
}
