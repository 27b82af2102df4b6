package planner

import (
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what is special about sources of plain text. Their records have only one field, so a wrong name is known
// without a sample. What other formats have as fields, they have as derived fields that take a part of the text.

// textField is the only field of a record of plain text.
const textField = "value"

func isTextField(path string) bool { return strings.TrimPrefix(path, stream.Outer) == textField }

// checkTextFields refuses the names of fields that a source of plain text cannot have.
func (p *Plan) checkTextFields(s *Source, fields []fieldReference) (errs spec.Errors) {
	if s.Spec.Format != spec.FormatText {
		return nil
	}
	known := []string{textField}
	for _, d := range s.Derived {
		known = append(known, d.name)
	}
	for _, n := range fields {
		_, isDerived := s.find(n.path)
		mayBeElsewhere := n.shared && len(p.Spec.Sources) > 1
		if n.path == "" || isDerived || mayBeElsewhere || !stream.InValue(n.path) || isTextField(n.path) {
			continue
		}
		e := p.Spec.ErrorAt(n.at, n.offset, "a record of plain text has only the field value, and no field %s%s. "+
			"Define its other fields under derive, with a function such as split or extract", n.name, DidYouMean(n.name, known))
		if !slices.Contains(errs, e) {
			errs = append(errs, e)
		}
	}
	return errs
}

// OnlyInWhere reports whether where names the field at a path, and no other setting does.
func (s *Source) OnlyInWhere(path string) bool {
	isIt := func(n fieldReference) bool { return n.path == path }
	isElsewhere := func(n fieldReference) bool { return isIt(n) && n.at != s.Spec.Path+".where" }
	return slices.ContainsFunc(s.needs, isIt) && !slices.ContainsFunc(s.needs, isElsewhere)
}

// textParts returns the derived fields that take a part of the text of a record. It leaves out the event time, because a
// record without that is a bad record.
func (p *Plan) textParts(s *Source) (parts []ReadField) {
	if s.Spec.Format != spec.FormatText {
		return nil
	}
	readsText := func(r expression.Read) bool { return isTextField(r.Name) }
	for i, d := range s.Derived {
		in := s.instance(use{d.name, d.Kind})
		if in == nil || i == s.TimeIndex() || d.Kind == expression.Boolean || !slices.ContainsFunc(in.checked.Reads, readsText) {
			continue
		}
		part := ReadField{Path: d.name, Name: d.name, Form: formOf(d.Kind), At: d.at, part: in}
		part.Optional = s.alwaysGuarded[d.name]
		part.InWhere = slices.Contains(s.tested, d.name)
		part.IsGroup = slices.ContainsFunc(s.Groups, func(g GroupColumn) bool { return s.dependsOn(g.derived, d.name) })
		parts = append(parts, part)
	}
	return parts
}

// dependsOn reports whether a use of a derived field is the derived field with a name, or reads it without a default.
func (s *Source) dependsOn(u use, name string) (depends bool) {
	in := s.instance(u)
	if in == nil || u.name == name {
		return in != nil
	}
	s.eachRead(in.checked, func(r expression.Read) { depends = depends || r.Name == name && !r.Guarded })
	return depends
}

// IsTextPart reports whether the field is derived from the text of a record, and not decoded.
func (f *ReadField) IsTextPart() bool { return f.part != nil }

// HasPart reports whether a row of the batch that was derived last has a value for a part of the text.
func (r *Deriver) HasPart(f *ReadField, row int) bool {
	if f.part.inTexts() {
		return r.In.Texts[f.part.slot][row] != nil
	}
	return !math.IsNaN(r.In.Numbers[f.part.slot][row])
}
