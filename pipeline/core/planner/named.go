package planner

import (
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lists the fields that a spec reads by name, for the checks that look for them in records.

// ReadField is a field that the spec reads by name.
type ReadField struct {
	Path string      // in the source's records
	Name string      // as the spec writes it
	Form stream.Form // of its first use
	At   string      // the place of that use in the spec

	InWhere bool // the condition depends on it
	// Optional says that every use provides for records without the field, or is itself an alternative after ??.
	Optional bool

	// IsGroup says of a part of a text that a group depends on it.
	IsGroup bool

	part *instance // of a derived field that takes a part of a text, and otherwise nil

	isConditional bool // every use is beside a string, which may select a kind of record: type == "request" && status >= 500
}

// MayBeUnseenAs reports whether a path that SimilarTo accepts is also evidence of a wrong name if no record is known to
// have had the field. Healthy records often have a related name, such as user_agent, while they lack an optional field or
// one that belongs to another kind of record.
func (f ReadField) MayBeUnseenAs(path string, isBoolean bool) bool {
	switch {
	case LikenessOf(f.Path, path) == Respelt:
		return true
	case f.Optional, isBoolean && f.Form == stream.Number:
		return false
	}
	return !f.isConditional || IsCloseName(f.Path, path)
}

// ColumnOf returns a column that shows whether a row has a value for the field, or nil if there is none.
func (f ReadField) ColumnOf(columns []stream.Column) *stream.Column {
	at := slices.IndexFunc(columns, func(c stream.Column) bool { return c.Path == f.Path && c.Form == f.Form })
	if at < 0 {
		at = slices.IndexFunc(columns, func(c stream.Column) bool {
			return c.Path == f.Path && c.Form != stream.Rest && c.Form != stream.Float && c.Form != stream.Time
		})
	}
	if at < 0 {
		return nil
	}
	return new(columns[at])
}

// HasValue reports whether a row has a value in a column from ColumnOf.
// A number of source.missing counts, because a sensor that writes -9999 has not vanished.
func HasValue(b *stream.Batch, c *stream.Column, row int) bool {
	if c.Form.InTexts() || stream.HasEvery(c.Path) {
		return b.Texts[c.SentSlot()][row] != nil
	}
	return !math.IsNaN(b.Numbers[c.SentSlot()][row])
}

// DependsOn reports whether the expression at a path of the spec reads a field, itself or through derived fields.
func (p *Plan) DependsOn(at string, f ReadField) bool {
	return slices.ContainsFunc(p.Sources, func(s *Source) bool {
		return p.hasPart(s, func(path string, part expression.Part) bool {
			name, isName := part.Name()
			if !isName || path != at {
				return false
			}
			derived, isDerived := s.find(name)
			return name == f.Path || s.path(name) == f.Path || isDerived && p.DependsOn(derived.at, f)
		})
	})
}

// ReadFields returns the fields and headers that a source reads by name, each once. The field of the event time is not
// among them, because a record without it is rejected.
func (p *Plan) ReadFields(source int) (all []ReadField) {
	s := p.Sources[source]
	references := slices.Clone(s.needs)
	if len(p.Operations) > 0 {
		references = append(references, s.listedFields()...)
	}
	for _, n := range references {
		isRead := n.path != "" && n.form != stream.Time && (!n.listed || !s.excludes(n.path))
		if !isRead {
			continue
		}
		i := slices.IndexFunc(all, func(f ReadField) bool { return f.Path == n.path })
		if i < 0 {
			i = len(all)
			all = append(all, ReadField{Path: n.path, Name: n.name, Form: n.form, At: n.at, Optional: true, isConditional: true})
		}
		all[i].Optional = all[i].Optional && p.isOptional(s, n)
		all[i].isConditional = all[i].isConditional && s.isConditional(n)
	}
	for _, header := range s.Headers() {
		path := stream.InHeader + header
		if !slices.ContainsFunc(all, func(f ReadField) bool { return f.Path == path }) {
			all = append(all, ReadField{Path: path, Name: path, Form: stream.Text, At: s.Spec.Path, Optional: true})
		}
	}
	for i, f := range all {
		all[i].InWhere = slices.ContainsFunc(s.Tests, func(c stream.Column) bool { return c.Path == f.Path })
	}
	return append(all, p.textParts(s)...)
}

// isOptional reports whether a use of a field expects records that lack it.
func (p *Plan) isOptional(s *Source, n fieldReference) bool {
	before, _, _ := p.around(s, n)
	return n.read.Guarded || strings.HasSuffix(strings.TrimSpace(before), "??")
}

// isConditional reports whether a field is used in an expression that also reads another field as a string.
func (s *Source) isConditional(n fieldReference) bool {
	return slices.ContainsFunc(s.needs, func(other fieldReference) bool {
		return other.at == n.at && other.path != n.path && other.form == stream.Text
	})
}

// Mentions reports whether the spec names a field of the source anywhere.
func (s *Source) Mentions(path string) bool {
	_, isMapped := s.Spec.Map[path]
	isRead := slices.ContainsFunc(s.columns, func(c stream.Column) bool { return c.Path == path })
	return isMapped || isRead || s.excludesByName(path) || s.lists(path)
}

func (s *Source) excludesByName(path string) bool {
	return slices.ContainsFunc(s.leave, func(sel selector) bool { return !sel.glob && sel.text == path })
}

// readsEither reports whether one expression reads both fields and provides for the absence of one, as a ?? b does.
func (s *Source) readsEither(a, b string) bool {
	return slices.ContainsFunc(s.needs, func(n fieldReference) bool {
		return n.path == a && slices.ContainsFunc(s.needs, func(other fieldReference) bool {
			return other.path == b && other.at == n.at && (n.read.Guarded || other.read.Guarded)
		})
	})
}

// SimilarTo returns the path among some that most probably is the field that the spec calls named, or "".
//
// A name that is merely related counts only if the spec does not know it, and if its values fit the use: error is not the
// number error_count if it is read as a string. A misspelt name, however, is often spelt correctly elsewhere in the spec.
func (s *Source) SimilarTo(named string, paths []string, fits func(path string) bool) (similar string) {
	best := Unlike
	for _, path := range paths {
		likeness := LikenessOf(named, path)
		if likeness <= best || s.excludesByName(path) || s.readsEither(named, path) {
			continue
		}
		if likeness == Respelt || !s.Mentions(path) && fits(path) {
			best = likeness
			similar = path
		}
	}
	return similar
}
