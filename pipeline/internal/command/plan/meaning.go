package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file writes expressions in one spelling, over the fields of source records. So a change of
// spaces, quotes or the name of a derived field is none, and a change in a derived field is one of
// everything that reads it.

// token matches a string, a function with its parenthesis, a name or a number, or an operator.
var token = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|(?:[\pL\pN_$.]|\[\d+\])+\(?|[^\s\pL\pN_$.(),"]+`)

var parser = expression.Parser{ClockOf: spec.ClockOf}

// mostExpanded bounds an expression with its derived fields written out, bytes. Each may be read many times.
const mostExpanded = 16 << 10

// meaning returns an expression over the records of a source, without derived fields.
func meaning(s spec.Source, text string) string {
	tree, err := parser.Parse(text)
	if err != nil {
		return text // there is none
	}
	text = tree.String()
	for range s.Derive {
		if len(text) < mostExpanded {
			text = token.ReplaceAllStringFunc(text, func(name string) string { return derivation(s, name) })
		}
	}
	return text
}

// derivation returns the expression of a derived field, or else the name itself.
func derivation(s spec.Source, name string) string {
	i := slices.IndexFunc(s.Derive, func(d spec.Named) bool { return d.Name == name })
	if i < 0 {
		return name
	}
	tree, err := parser.Parse(s.Derive[i].Text)
	if err != nil {
		return name
	}
	if path, ok := tree.Field(); ok {
		return path
	}
	return "(" + tree.String() + ")"
}

// inside returns what a name of a source stands for.
func inside(s spec.Source, name string) string {
	if i := slices.IndexFunc(s.Derive, func(d spec.Named) bool { return d.Name == name }); i >= 0 {
		return "(" + meaning(s, s.Derive[i].Text) + ")"
	}
	return name
}

// outside returns what a name that is used outside the sources stands for.
func outside(sources []spec.Source, name string) string {
	var meanings []string
	for _, s := range sources {
		own := name
		for from, to := range s.Map {
			if to == name {
				own = from
			}
		}
		if m := inside(s, own); m != name {
			meanings = append(meanings, m)
		}
	}
	if len(meanings) == 0 {
		return name
	}
	return strings.Join(sorted(meanings), " or ")
}

// uniqueMeaning returns the unique of a source over the fields of its records, whatever their order.
func uniqueMeaning(s spec.Source) string {
	if s.Unique == nil {
		return ""
	}
	u := spec.Unique{Within: s.Unique.Within}
	for _, name := range s.Unique.By {
		u.By = append(u.By, outside([]spec.Source{s}, name))
	}
	slices.Sort(u.By)
	return specfields.UniqueText(&u)
}

func timeMeaning(s spec.Source) string {
	if s.Time == nil {
		return "the record's timestamp"
	}
	return specfields.TimeText(&spec.TimeField{Field: inside(s, s.Time.Field), Unit: s.Time.Unit, Timezone: s.Time.Timezone})
}

// definition returns what a column is computed of, and the setting that says so.
func (v *version) definition(c column) (path, text string) {
	p := v.Spec
	if c.op != "" {
		s := p.Sources[c.source]
		if text = inside(s, c.field.Path); text != c.field.Path {
			return s.Path + ".derive." + c.field.Path, text
		}
		return s.Path + ".map", text
	}
	i := slices.IndexFunc(p.Aggregates, func(a spec.Named) bool { return a.Name == c.name })
	if i < 0 && p.Sink.Timestamps && stream.IsBound(c.name) {
		return "sink.timestamps", c.name + "()"
	}
	if p.Top != nil && c.name == p.Top.Rank {
		return "top.rank", "the rank"
	}
	if i < 0 {
		return "group_by", outside(p.Sources, c.name)
	}
	text = p.Aggregates[i].Text
	if tree, _, err := parser.ParseAggregates(text); err == nil {
		text = tree.String()
	}
	return "aggregates." + c.name, token.ReplaceAllStringFunc(text, func(name string) string { return outside(p.Sources, name) })
}

// asAggregate writes the definition of a column as that of an aggregate. Operations have rules of
// their own for few values; the default ones change only stdev.
func (v *version) asAggregate(c column, definition string) string {
	if c.op == "" {
		return definition
	}
	text := c.op + "(" + definition + ")"
	if n := v.Spec.MinSample; n > 2 || n == 2 && (c.op == "stdev" || v.Spec.SmallSample != spec.FirstValue) {
		text += fmt.Sprintf(" with min_sample_size %d", n)
	}
	return text
}

// isRearranged reports whether two expressions have the same names, constants and operators.
func isRearranged(a, b string) bool {
	tokens := func(text string) []string { return slices.Sorted(slices.Values(token.FindAllString(text, -1))) }
	return slices.Equal(tokens(a), tokens(b))
}
