package plan

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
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

	// asPath is set only if field is a glob. It is the name of the result for a field that is spelt like the glob, since
	// temp[C] in exclude_fields also excludes the field temp[C].
	asPath string
}

func (c column) isPattern() bool { return c.asPath != "" }

func (c column) isNamed(name string) bool { return c.name == name || c.isPattern() && c.asPath == name }

// covers reports whether a field of results is the column, or may be one of those that it stands for.
func (c column) covers(name string) bool {
	return c.isNamed(name) || c.isPattern() && stream.GlobMatches(c.name, name)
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

func (v *version) naming() stream.Naming { return v.Plan.Naming }

// columnsOf lists the fields of an output.
func columnsOf(out stream.Output) (all []column) {
	for _, f := range out.ResultFields() {
		all = append(all, column{name: f.Name, op: f.Operation, field: f.Of, source: f.Source})
	}
	return all
}

// output returns what the results of some topics of one sink have. other is the version that they
// are to be compared with, or v again. The error is why startup would refuse these fields.
func (v *version) output(topics []*topic, other *version) (stream.Output, []column, error) {
	var first error
	layouts := make([]*planner.Layout, len(v.Spec.Sources))
	globs := make([][]string, len(v.Spec.Sources))
	for _, t := range realOnes(topics) {
		if layouts[t.source] == nil {
			layouts[t.source] = v.NewLayout(t.source)
		}
		added, err := v.addFields(layouts[t.source], t, other)
		globs[t.source] = append(globs[t.source], added...)
		if first == nil {
			first = err
		}
	}
	out, err := v.Output(layouts)
	columns := columnsOf(out)
	for i, c := range columns {
		if slices.Contains(globs[c.source], c.field.Path) {
			columns[i].asPath = c.name
			columns[i].name = v.Plan.ResultGlob(c.op, c.field.Name)
		}
	}
	if first != nil {
		return out, columns, first
	}
	return out, columns, err
}

// addFields adds the fields with operations of a topic, and returns those that are globs.
func (v *version) addFields(to *planner.Layout, t *topic, other *version) (globs []string, err error) {
	if len(t.types) == 0 {
		return v.addWithoutSchema(to, t, other), nil
	}
	return nil, v.addFromSchemas(to, t)
}

func (v *version) addFromSchemas(to *planner.Layout, t *topic) error {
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

// addWithoutSchema adds the fields with operations of a topic without a schema, and returns those that are globs. That
// cannot be told from a path, because records can have a field such as temp[C].
func (v *version) addWithoutSchema(to *planner.Layout, t *topic, other *version) (globs []string) {
	paths, patterns := v.unlisted(t, other, stream.NoElements)
	var numbers []stream.Field
	for _, path := range paths {
		numbers = append(numbers, stream.Field{Path: path})
	}
	fields := v.Select(t.source, numbers, func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true })
	for _, e := range stream.Elementwises {
		arrays, more := v.unlisted(t, other, e)
		patterns = append(patterns, more...)
		for _, array := range arrays {
			fields = append(fields, v.Plan.JoiningArrays(t.source, array)...)
		}
	}
	for _, f := range slices.Concat(fields, patterns) {
		_ = to.Add(f) // names that are only mentioned can clash where those of records do not
	}
	for _, f := range patterns {
		globs = append(globs, f.Path)
	}
	return globs
}

// unlisted returns what a topic without a schema has operations of although the spec does not list it: the paths of
// single values, or of arrays that are aggregated in the way e. If it has no records, a field also stands for each glob.
func (v *version) unlisted(t *topic, other *version, e stream.Elementwise) (paths []string, patterns []stream.Field) {
	plan := v.Plan
	var globs []string
	switch source, isShared := other.sourceOf(t); {
	case e != stream.NoElements && !plan.Sources[t.source].HasArrays():
	case len(t.values) > 0:
		paths = numbersIn(t.values, v.Spec.Sources[t.source], e)
	case isShared:
		paths, globs = plan.Mentioned(t.source, other.Plan, source, e)
	default:
		paths, globs = plan.Mentioned(t.source, plan, t.source, e)
	}
	for _, glob := range globs {
		patterns = append(patterns, stream.OfElements(stream.Field{Path: glob, Name: strings.TrimPrefix(glob, stream.Outer)}, e))
	}
	isLeftOut := func(path string) bool { return !plan.TakesUnlisted(t.source, path, e) }
	return slices.DeleteFunc(without(paths, nil), isLeftOut), patterns
}
