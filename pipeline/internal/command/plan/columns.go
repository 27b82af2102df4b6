package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds the fields of results. The planner selects them as it does for a worker, from a
// topic's schemas or records. If neither is known, it selects from the names and globs that the
// specs mention. A glob then stands for the fields that it matches, and so does a result such as max_*.

// column is a field of results, other than time, window_size and count.
type column struct {
	name   string       // a glob if field is one
	op     string       // "" for an aggregate, a timestamp or a part of group_by
	field  stream.Field // of op
	source int          // of field
}

func (c column) isPattern() bool { return isFieldGlob(c.field.Path) }

func isFieldGlob(name string) bool { return strings.ContainsAny(name, "*?") }

// covers reports whether a field of results is the column, or may be one of those that it stands for.
func (c column) covers(name string) bool {
	return c.name == name || c.isPattern() && stream.GlobMatches(strings.ReplaceAll(c.name, ".", "_"), name)
}

func covered(columns []column, name string) bool {
	return slices.ContainsFunc(columns, func(c column) bool { return c.covers(name) })
}

func columnNames(columns []column) (names []string) {
	for _, c := range columns {
		names = append(names, c.name)
	}
	return without(names, nil)
}

func (v *version) naming() stream.Naming { return planner.Open(v.Plan).Naming }

// columnsOf lists the fields of an output.
func columnsOf(out stream.Output) (all []column) {
	for _, f := range stream.FieldsOf(out) {
		c := column{name: f.Name, op: f.Operation, field: f.Of, source: f.Source}
		if c.isPattern() {
			c.name = out.Naming.Fill(c.op, c.field.Name)
		}
		all = append(all, c)
	}
	return all
}

// output returns what the results of some topics of one sink have. other is the version that they
// are to be compared with, or v again. The error is why startup would refuse these fields.
func (v *version) output(topics []*topic, other *version) (stream.Output, error) {
	var first error
	layouts := make([]*planner.Layout, len(v.Spec.Sources))
	for _, t := range realOnes(topics) {
		if layouts[t.source] == nil {
			layouts[t.source] = v.NewLayout(t.source)
		}
		if err := v.addFields(layouts[t.source], t, other); first == nil {
			first = err
		}
	}
	out, err := v.Output(layouts)
	if first != nil {
		return out, first
	}
	return out, err
}

func (v *version) addFields(to *planner.Layout, t *topic, other *version) error {
	if len(t.types) == 0 {
		for _, f := range v.selectFields(t, other) {
			_ = to.Add(f) // names that are only mentioned can clash where those of records do not
		}
	}
	for _, schema := range t.types {
		fields, err := v.Take(t.source, schema)
		for i := 0; i < len(fields) && err == nil; i++ {
			err = to.Add(fields[i])
		}
		if err != nil {
			return err
		}
		for _, c := range to.Columns {
			if info, ok, err := schema.Field(c.Path); c.Form.IsGroupValue() && ok && err == nil {
				to.Group(info.Field, info.KeyTypes)
			}
		}
	}
	return nil
}

// selectFields returns the fields with operations of a topic without a schema.
func (v *version) selectFields(t *topic, other *version) []stream.Field {
	paths := numbersIn(t.values, v.Spec.Sources[t.source].Within)
	if len(t.values) == 0 {
		paths = v.mentioned(t.source)
		if source, ok := other.sourceOf(t); ok {
			paths = append(paths, other.mentioned(source)...)
		}
	}
	var numbers []stream.Field
	for _, path := range without(paths, nil) {
		if taken, _ := v.Opens(t.source, path, strings.Contains(path, ".")); taken {
			numbers = append(numbers, stream.Field{Path: path})
		}
	}
	return v.Select(t.source, numbers, func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true })
}

// mentioned returns the names and globs by which a source selects or renames fields.
func (v *version) mentioned(source int) []string {
	s := v.Spec.Sources[source]
	globs := slices.DeleteFunc(slices.Clone(s.Fields), func(name string) bool { return !isFieldGlob(name) })
	return slices.Concat(v.Listed(source), slices.Sorted(maps.Keys(s.Map)), s.ExcludeFields, globs, []string{"*"})
}
