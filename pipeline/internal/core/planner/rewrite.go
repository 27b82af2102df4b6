package planner

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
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

// comparedWith matches the beginning of a comparison whose left side is no constant.
var comparedWith = regexp.MustCompile(`([\pL_$][\pL\pN_]*|[\])])\s*[=!]=\s*$`)

// forgottenQuotes returns the advice for a word that is no field, and that something is compared with, as in
// site == berlin.
func (p *Plan) forgottenQuotes(s *Source, n fieldReference) advice.Advice {
	before, after, ok := p.around(s, n)
	if !ok || !identifier.MatchString(n.name) || !comparedWith.MatchString(before) || strings.IndexAny(strings.TrimSpace(after), "+-*/") == 0 {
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
