package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds where a spec reads a field and does not provide for records without it.

// CheckDefaults finds the fields of a source that expressions and group_by read, and for which Avro's
// own readers have a fallback in older records. Operations are left alone: a default is no measurement.
// The error is spec.Errors.
func (p *Plan) CheckDefaults(source int, fallback func(path string) (expression string, ok bool)) error {
	var errs spec.Errors
	s := p.Sources[source]
	for _, n := range s.unguarded() {
		value, ok := fallback(n.path)
		if !ok {
			continue
		}
		if guarded := p.withDefault(s, n, value); guarded.IsZero() {
			errs = append(errs, p.Spec.ErrorAt(n.at, n.offset,
				"%s is missing in older records; use (%[1]s ?? %s) instead", n.name, value))
		} else {
			errs = append(errs, p.Spec.ErrorAt(n.at, n.offset, "%s is missing in older records; write %s",
				n.name, guarded))
		}
	}
	return errs.Err()
}

// withDefault returns the advice to read a value where a field is missing. group_by takes no expression.
func (p *Plan) withDefault(s *Source, n fieldReference, value string) advice.Advice {
	if !strings.HasPrefix(n.at, "group_by") {
		return p.inPlaceOf(s, n, "("+n.name+" ?? "+value+")")
	}
	name := stream.AvroName(strings.TrimPrefix(n.name, "$")) + "_or_default"
	return p.Spec.Advise(advice.Set(s.Spec.Path+".derive."+name, n.path+" ?? "+value), advice.Set("group_by", replaced(p.Spec.GroupBy, n.name, name)))
}

// unguarded returns the uses of fields without ?? or a comparison with nil. If where tests for a field and drops
// all rows that lack it, the field is guarded everywhere.
func (s *Source) unguarded() []fieldReference {
	return slices.DeleteFunc(slices.Clone(s.needs), func(n fieldReference) bool {
		required := slices.ContainsFunc(s.needs, func(w fieldReference) bool {
			isTest := w.path == n.path && w.at == s.Spec.Path+".where" && w.read.Guarded
			return isTest && s.rowWithout(w.name).drops(s.where.tree.Root())
		})
		return n.listed || n.form == stream.Time || n.form == stream.Entries || n.path == "" || n.read.Guarded || required
	})
}
