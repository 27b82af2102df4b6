package planner

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// reserved are the output record's own names. A source field with such a name is aggregated only
// if the spec lists it, or takes it by a glob that is more than stars: time is mostly event time.
// TakesCount makes an exception for count.
var reserved = []string{"time", "window_size", "count"}

// Numbers is what a writer schema says about the numbers in its records.
type Numbers interface {
	// Fields are the plain numbers at the top, in the schema's order.
	Fields() []stream.Field
	// Number finds the field at a path if it can be read as a number.
	Number(path string) (stream.Field, bool)
	// Expand finds the plain numbers whose paths match a glob.
	Expand(glob string) ([]stream.Field, error)
	// Offer says what to write in fields for numbers that a glob reaches, but does not take.
	Offer(glob string) []string
}

// Expander is a Numbers that can also find booleans, and the elements of arrays.
type Expander interface {
	// ExpandWith is like Expand, but also finds booleans if asked to. If the glob ends in [*], it finds the arrays of such
	// values, with paths such as wave[*].
	ExpandWith(glob string, booleans bool) ([]stream.Field, error)
}

// withBooleans is a schema whose booleans count as plain numbers.
type withBooleans struct {
	Numbers
	Expander
}

func (s withBooleans) Expand(glob string) ([]stream.Field, error) { return s.ExpandWith(glob, true) }

// Fields returns the numbers at the top, followed by the booleans. Some fields may come twice.
func (s withBooleans) Fields() []stream.Field {
	all, _ := s.Expand("*") // This pattern is never wrong.
	return slices.Concat(s.Numbers.Fields(), all)
}

// numbersOf returns a schema as the default selection and the globs of a source see it.
func (s *Source) numbersOf(schema Numbers) Numbers {
	if wide, ok := schema.(Expander); ok && s.Spec.Booleans {
		return withBooleans{schema, wide}
	}
	return schema
}

// Select is Take for a schema with numbers at the top, and others that lookup finds.
func (p *Plan) Select(source int, numeric []stream.Field, lookup func(path string) (stream.Field, bool)) []stream.Field {
	picked, _ := p.Take(source, top{numeric, lookup}) // it has no globs to fail
	return picked
}

// top are numbers without any in records or arrays, apart from those that lookup finds.
type top struct {
	numeric []stream.Field
	lookup  func(path string) (stream.Field, bool)
}

func (t top) Fields() []stream.Field                  { return t.numeric }
func (t top) Number(path string) (stream.Field, bool) { return t.lookup(path) }
func (t top) Expand(string) ([]stream.Field, error)   { return nil, nil }
func (t top) Offer(string) []string                   { return nil }

// Take picks the fields of one writer schema of a source whose operations are computed, under
// their names outside the source. These are the numbers at the top that the spec takes, in the
// schema's order, then others that it lists or takes by a glob, in the spec's order, and then the arrays.
// A glob does not take an array, or a field in a record, whose results would have the names of another field's.
func (p *Plan) Take(source int, schema Numbers) (picked []stream.Field, err error) {
	s := p.Sources[source]
	if len(p.Operations) == 0 {
		return nil, nil
	}
	schema = s.numbersOf(schema)
	met, results := map[string]bool{}, map[string]bool{}
	for _, f := range s.fields {
		results[stream.OutputName("", f.Name)] = true
	}
	take := func(f stream.Field, wanted bool) {
		if wanted && !met[f.Path] && !s.inTable(f.Path) {
			picked = append(picked, s.rename(f))
			results[s.result(f.Path)] = true
		}
		met[f.Path] = true
	}
	atTop := schema.Fields()
	for _, f := range atTop {
		isCountOfResult := f.Path == stream.CountField && !s.selects(f.Path) && indexOfPath(atTop, stream.WindowSizeField) >= 0
		take(f, p.takesTop(s, f.Path) && !isCountOfResult)
	}
	for _, sel := range s.take {
		if !sel.glob {
			if f, ok := schema.Number(sel.text); ok && !s.derives(sel) {
				take(f, !s.excludes(sel.text))
			}
			continue
		}
		found, err := schema.Expand(sel.text)
		if err != nil {
			return nil, stream.StopAt(p.Spec.Errorf(s.Spec.Path+".fields", "%v", err))
		}
		for _, f := range found {
			take(f, !s.excludesWithin(f.Path) && !s.used(f.Path) && !p.aggregated(s, f.Path) && !results[s.result(f.Path)])
		}
	}
	arrays, err := p.takeArrays(s, schema, results)
	return append(picked, arrays...), err
}

// takeArrays is Take for the arrays of a schema. results has what the names of the other fields' results have in common,
// and gets that of the arrays too.
func (p *Plan) takeArrays(s *Source, schema Numbers, results map[string]bool) (picked []stream.Field, err error) {
	met := map[string]bool{}
	for _, sel := range s.arrays {
		found, err := p.arrayCandidates(s, sel, schema)
		if err != nil {
			return nil, stream.StopAt(p.Spec.Errorf(s.Spec.Path+".fields", "%v", err))
		}
		for _, f := range found {
			result := stream.OutputName("", f.Name)
			if met[f.Path] || sel.glob && results[result] {
				continue
			}
			picked = append(picked, f)
			met[f.Path] = true
			results[result] = true
		}
	}
	return picked, nil
}

// takesTop reports whether operations are computed of a number at the top.
func (p *Plan) takesTop(s *Source, path string) bool {
	yields := slices.Contains(reserved, path) && !s.lists(path) && p.aggregated(s, path)
	isSelected := s.selects(path) || path == stream.CountField && p.TakesCount(s)
	return isSelected && !s.used(path) && !s.inTable(path) && !yields && !s.isExtra(path)
}

// TakesCount reports whether a source selects the field count only by default or by stars. It then does so outside
// aggrun's own results (see stream.CountField), and only if no name of a result can clash, which would stop the pipeline.
// This rule is not a part of selects, because stored hashes depend on that.
func (p *Plan) TakesCount(s *Source) bool {
	const path = stream.CountField
	isReached := s.takesAll() || slices.ContainsFunc(s.take, func(sel selector) bool { return sel.matches(path) })
	if len(p.Operations) == 0 || !isReached || s.selects(path) || s.excludes(path) {
		return false
	}
	_, isDerived := s.find(path)
	mayShareSink := len(p.Spec.Sources) > 1 && !strings.Contains(p.Spec.Sink.Topic, stream.Placeholder)
	if isDerived || mayShareSink || s.lists(stream.Outer+path) {
		return false
	}
	for from, to := range s.Spec.Map {
		if from == path || to == path { // Another field may have the name that count would get.
			return false
		}
	}
	taken := p.takenWithAggregates()
	return !slices.ContainsFunc(p.Operations, func(op functions.Function) bool { return taken[stream.OutputName(op.Name, path)] != "" })
}

// TakesQuoted reports whether a source aggregates numeric strings in fields that it does not list. OTLP has strings
// only in labels, and a line of text has no types.
func (p *Plan) TakesQuoted(s *Source) bool {
	hasFormat := s.Spec.Format == spec.FormatJSON || s.Spec.Format == spec.FormatInflux
	return hasFormat && len(p.Operations) > 0 && s.SelectsUnlisted()
}

// result is what all names of the field's results have in common.
func (s *Source) result(path string) string {
	return stream.OutputName("", s.rename(stream.Field{Path: path}).Name)
}

// aggregated reports whether an aggregate has the name of one of the field's results. Then a glob
// takes neither a field in a record nor one with a name of the window: the first release did not
// either, so the aggregate may be there in its place.
func (p *Plan) aggregated(s *Source, path string) bool {
	return p.aggregatedAs(s.rename(stream.Field{Path: path}).Name)
}

// aggregatedAs is aggregated for a field with a name outside the source.
func (p *Plan) aggregatedAs(field string) bool {
	return slices.ContainsFunc(p.Operations, func(op functions.Function) bool {
		name := stream.OutputName(op.Name, field)
		return slices.ContainsFunc(p.Spec.Aggregates, func(a spec.Named) bool { return a.Name == name })
	})
}

// rename gives f its name outside the source. The name of an array's elements follows from that of the array.
func (s *Source) rename(f stream.Field) stream.Field {
	f.Path = f.ArrayPath()
	f.Name = strings.TrimPrefix(f.Path, stream.Outer)
	if to, ok := s.Spec.Map[f.Path]; ok {
		f.Name = to
	}
	return stream.OfElements(f, f.Elements)
}

// Listed gives the fields that a source names without a pattern. Each must exist, and be a
// number.
func (p *Plan) Listed(source int) (paths []string) {
	for _, sel := range p.Sources[source].take {
		if !sel.glob {
			paths = append(paths, sel.text)
		}
	}
	return paths
}

// lists reports whether the spec names a field without a pattern.
func (s *Source) lists(path string) bool {
	return slices.ContainsFunc(s.take, func(sel selector) bool { return !sel.glob && sel.text == path })
}

// selects reports whether operations are computed of a field at the top.
func (s *Source) selects(path string) bool {
	switch {
	case s.excludes(path):
		return false
	case s.lists(path):
		return true
	case slices.Contains(reserved, path):
		return slices.ContainsFunc(s.take, func(sel selector) bool { return !sel.stars() && sel.matches(path) })
	}
	return s.takesAll() || slices.ContainsFunc(s.take, func(sel selector) bool { return sel.matches(path) })
}

// takesAll reports whether the source has the default selection, which is all numbers at the top.
func (s *Source) takesAll() bool { return len(s.Spec.Fields) == 0 }

// SelectsUnlisted reports whether a source has a glob or the default selection.
func (s *Source) SelectsUnlisted() bool { return s.takesAll() || s.hasGlobs() }

// hasGlobs reports whether an item of fields is a glob.
func (s *Source) hasGlobs() bool {
	return slices.ContainsFunc(slices.Concat(s.take, s.arrays), func(sel selector) bool { return sel.glob })
}

func (s *Source) excludes(path string) bool {
	return slices.ContainsFunc(s.leave, func(sel selector) bool { return sel.takes(path) })
}

// excludesWithin reports whether a field, or a record or array that it is in, is excluded.
func (s *Source) excludesWithin(path string) bool { return anyWithin(path, s.excludes) }

// anyWithin reports whether a condition holds for a field, or for a record or array that it is in. A path
// without the index of an element stands for every element.
func anyWithin(path string, holds func(path string) bool) bool {
	for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
		if holds(path[:end]) || holds(element.ReplaceAllString(path[:end], "")) {
			return true
		}
	}
	return false
}

// used reports whether time, group_by or the key of a lookup uses a field. Such a field is not aggregated
// unless the user lists it.
func (s *Source) used(path string) bool {
	if s.lists(path) {
		return false
	}
	return s.Spec.Time != nil && s.Spec.Time.Field == path || s.Spec.Format.HasOwn(path) ||
		slices.ContainsFunc(slices.Concat(s.Groups, s.Matches, s.lookupKeys()), func(g GroupColumn) bool {
			return g.path == path || g.derived.name == path || g.entries && stream.IsInside(path, g.path)
		})
}

// takes reports whether a selector is a path, or a glob that matches it.
func (sel selector) takes(path string) bool { return sel.text == path || sel.matches(path) }

// matches reports whether a glob matches a path, or the name of a field that has dots itself.
func (sel selector) matches(name string) bool {
	if !sel.glob {
		return false
	}
	takes := matchesText(sel.text, name)
	if !takes {
		takes, _ = sel.reaches(name)
	}
	return takes
}

// matchesText is path.Match for names in which a slash is a character like any other.
func matchesText(glob, name string) bool {
	return stream.GlobMatches(strings.ReplaceAll(glob, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00"))
}

// stars reports whether a glob takes every name.
func (sel selector) stars() bool { return strings.Trim(sel.text, "*.") == "" }

var (
	// element matches the index of an array element. wave[3] is a path, though it could be a glob too.
	element = regexp.MustCompile(`\[[0-9]+\]`)
	// anyIndex also matches the [*] that stands for all elements.
	anyIndex = regexp.MustCompile(element.String() + "|" + regexp.QuoteMeta(stream.Every))
)

func isFieldGlob(name string) bool {
	return stream.IsGlob(element.ReplaceAllString(name, ""))
}
