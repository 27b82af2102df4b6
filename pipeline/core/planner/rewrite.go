package planner

import (
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file advises to write something else where a spec names a field.

// inPlaceOf returns the advice to replace a reference in its expression. There is none if it is in no expression.
func (p *Plan) inPlaceOf(s *Source, n fieldReference, text string) advice.Advice {
	before, after, ok := p.around(s, n)
	if !ok {
		return advice.Advice{}
	}
	return p.Spec.Advise(advice.Set(n.at, before+text+after))
}

// around returns the text of the expression that has a reference, before it and after it.
func (p *Plan) around(s *Source, n fieldReference) (before, after string, ok bool) {
	texts := map[string]string{s.Spec.Path + ".where": s.Spec.Where}
	for prefix, all := range map[string][]spec.Named{s.Spec.Path + ".derive.": s.Spec.Derive, "aggregates.": p.Spec.Aggregates} {
		for _, named := range all {
			texts[prefix+named.Name] = named.Text
		}
	}
	text := texts[n.at]
	at := min(max(n.offset, 0), len(text))
	after, ok = strings.CutPrefix(text[at:], n.name)
	return text[:at], after, ok && n.name != ""
}

// forgottenQuotes returns the advice for a word that is no field, and that something is compared with, as in
// site == berlin.
func (p *Plan) forgottenQuotes(s *Source, n fieldReference) advice.Advice {
	isName := func(part expression.Part) bool {
		_, ok := part.Name()
		return ok
	}
	comparesWithWord := func(path string, part expression.Part) bool {
		sides := part.Operands()
		isComparison := len(sides) == 2 && (part.Operator() == "==" || part.Operator() == "!=")
		endsInWord := isComparison && path == n.at && isName(sides[1]) && sides[1].Offset() == n.offset
		return endsInWord && slices.ContainsFunc(PartsOf(sides[0]), isName)
	}
	if !identifier.MatchString(n.name) || !p.hasPart(s, comparesWithWord) {
		return advice.Advice{}
	}
	return p.inPlaceOf(s, n, strconv.Quote(n.name))
}

// replaced returns a copy of a list with another item in place of one.
func replaced(list []string, old, next string) []string {
	list = slices.Clone(list)
	if i := slices.Index(list, old); i >= 0 {
		list[i] = next
	}
	return list
}
