package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/spec"
)

// This file compares the fields that a second stage names with those that the results of its first stages can have.

// Inputs has, for each source of a plan, the fields of the pipelines that write its topics. It has nil for a source
// with any other topic, whose records can have every field.
type Inputs [][]ResultFields

// mayHave reports whether the records of a source can have a field.
func (in Inputs) mayHave(source int, path string) bool {
	has := func(r ResultFields) bool { return r.MayHave(path) }
	isMetadata := strings.HasPrefix(path, "$")
	return in[source] == nil || isMetadata || slices.ContainsFunc(in[source], has)
}

// All returns the names and patterns of the fields of a source.
func (in Inputs) All(source int) (all []string) {
	for _, r := range in[source] {
		all = append(all, r.All()...)
	}
	return once(all)
}

// Complete returns the names of all fields that a source can have, or nil if they depend on the records.
func (in Inputs) Complete(source int) []string {
	all := in.All(source)
	if slices.ContainsFunc(all, func(name string) bool { return strings.Contains(name, "*") }) {
		return nil
	}
	return all
}

// Unwritten is a place where a spec names a field that its records cannot have.
type Unwritten struct {
	Source int
	Path   string     // of the field in the source's records
	At     spec.Error // has only the place

	Column string        // a suggestion such as " (did you mean sites.name?)" if a lookup table has the name
	Quoted advice.Advice // the expression with the name in quotes, if it seems to be meant as a string
}

// Unwritten returns the places where the plan names a field that its inputs cannot have. Outside the sources, a name is
// right if one source can have it.
func (p *Plan) Unwritten(in Inputs) (all []Unwritten) {
	type place struct {
		at     string
		offset int
	}
	reported := map[place]bool{}
	for source, s := range p.Sources {
		for _, n := range slices.Concat(s.needs, s.listedFields()) {
			here := place{n.at, n.offset}
			if n.path == "" || reported[here] || in.mayHave(source, n.path) || n.shared && p.inAnySource(n, in) {
				continue
			}
			reported[here] = true
			all = append(all, Unwritten{
				Source: source, Path: n.path, At: p.Spec.ErrorAt(n.at, n.offset, ""),
				Column: s.suggestColumn(n), Quoted: p.forgottenQuotes(s, n),
			})
		}
		if s.takesNoneOf(in.Complete(source)) && len(p.Operations) > 0 {
			at := p.Spec.Errorf(s.Spec.Path+".fields[0]", "")
			all = append(all, Unwritten{Source: source, Path: s.Spec.Fields[0], At: at})
		}
	}
	return all
}

// takesNoneOf reports whether the setting fields has only globs, and they select nothing. A glob that selects nothing
// beside other items is no mistake, because a template may have it for other topics. names is nil if they are not known.
func (s *Source) takesNoneOf(names []string) bool {
	mayTake := func(sel selector) bool {
		return !sel.glob || strings.HasPrefix(sel.text, "$") || slices.ContainsFunc(names, sel.matches)
	}
	items := slices.Concat(s.take, s.arrays)
	return names != nil && len(items) > 0 && len(s.fields) == 0 && !slices.ContainsFunc(items, mayTake)
}

// listedFields returns the fields of records that the setting fields names without a glob.
func (s *Source) listedFields() (listed []fieldReference) {
	for _, sel := range slices.Concat(s.take, s.arrays) {
		if !sel.glob && !s.derives(sel) && !s.inTable(sel.text) {
			listed = append(listed, sel.reference(fmt.Sprintf("%s.fields[%d]", s.Spec.Path, sel.item)))
		}
	}
	return listed
}

// inAnySource reports whether some source derives a name, or can have it as a field.
func (p *Plan) inAnySource(n fieldReference, in Inputs) bool {
	for source, s := range p.Sources {
		_, isDerived := s.find(n.name)
		path := s.path(n.name)
		if isDerived || path != "" && in.mayHave(source, path) {
			return true
		}
	}
	return false
}

// SumsFieldOf reports whether the plan adds up the values of a field that a source gets from some results.
func (p *Plan) SumsFieldOf(source int, results ResultFields) bool {
	if slices.Contains(p.Spec.Operations, "sum") {
		return true
	}
	s := p.Sources[source]
	for _, a := range p.Aggregates {
		for _, c := range a.written {
			if c.Function.Name != "sum" {
				continue
			}
			for _, read := range c.Arg.Names() {
				_, isDerived := s.find(read.Name)
				if isDerived || results.MayHave(s.path(read.Name)) {
					return true
				}
			}
		}
	}
	return false
}
