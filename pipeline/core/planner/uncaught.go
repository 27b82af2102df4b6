package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
)

// This file finds the expectations that where defeats. With `where: status == 200`, a row without a status is dropped before
// `expect: status != nil` can see it.

// Uncaught is a name whose absence a condition is meant to catch, although where drops the rows that lack it.
type Uncaught struct {
	*Condition
	Name string
	// Where is a filter that lets these rows pass, and otherwise decides as before. It is "" if none is needed.
	Where string
}

// UncaughtIn returns the conditions of a source that compare a name with nil in vain.
func (p *Plan) UncaughtIn(s *Source) (all []Uncaught) {
	if s.Where == nil {
		return nil
	}
	filters := conjuncts(s.where.tree.Root())
	for i := range s.Expect {
		for _, part := range conjuncts(s.Expect[i].parsed.tree.Root()) {
			if !isPresenceTest(part) {
				continue
			}
			name, isName := part.Operands()[0].Name()
			a := s.rowWithout(name)
			if isName && slices.ContainsFunc(filters, a.drops) {
				all = append(all, Uncaught{&s.Expect[i], name, a.passing(filters)})
			}
		}
	}
	return all
}

// conjuncts returns the parts of a condition that are joined by &&.
func conjuncts(p expression.Part) []expression.Part {
	if p.Operator() != "&&" {
		return []expression.Part{p}
	}
	operands := p.Operands()
	return append(conjuncts(operands[0]), conjuncts(operands[1])...)
}

func isPresenceTest(p expression.Part) bool { return p.Operator() == "!=" && len(p.Operands()) == 1 }

// lackingRow works out what becomes of a row that lacks one name.
type lackingRow struct {
	source  *Source
	name    string          // as an expression spells it
	missing map[string]bool // whether the names that have been looked at are missing in such a row
}

func (s *Source) rowWithout(name string) lackingRow {
	return lackingRow{source: s, name: name, missing: map[string]bool{name: true}}
}

// drops reports whether a filter is never true for the row.
func (a lackingRow) drops(filter expression.Part) bool {
	if isPresenceTest(filter) {
		return a.isMissing(filter.Operands()[0])
	}
	operands := filter.Operands()
	switch filter.Operator() {
	case "&&":
		return a.drops(operands[0]) || a.drops(operands[1])
	case "||":
		return a.drops(operands[0]) && a.drops(operands[1])
	}
	return a.isMissing(filter)
}

// isMissing reports whether an expression has no value for the row.
func (a lackingRow) isMissing(p expression.Part) bool {
	if name, isName := p.Name(); isName {
		if _, isKnown := a.missing[name]; !isKnown {
			f, _ := a.source.find(name)
			a.missing[name] = f.tree != nil && a.isMissing(f.tree.Root())
		}
		return a.missing[name]
	}
	operands := p.Operands()
	switch p.Operator() {
	case "==", "!=":
		return len(operands) == 2 && slices.ContainsFunc(operands, a.isMissing)
	case "&&", "||", "??":
		return a.isMissing(operands[0]) && a.isMissing(operands[1])
	case "?":
		return a.isMissing(operands[1]) && a.isMissing(operands[2])
	}
	return slices.ContainsFunc(operands, a.isMissing)
}

// passing joins some filters, after changing those that drop the row.
func (a lackingRow) passing(filters []expression.Part) string {
	var texts []string
	for _, filter := range filters {
		operands := filter.Operands()
		beginsWithName := len(operands) > 0 && operands[0].String() == a.name
		text := filter.String()
		if filter.Operator() == "||" || filter.Operator() == "?" || filter.Operator() == "??" {
			text = "(" + text + ")"
		}
		switch {
		case !a.drops(filter):
			texts = append(texts, text)
		case beginsWithName && isPresenceTest(filter): // It does nothing else.
		case beginsWithName && filter.Operator() == "==" && len(operands[1].Operands()) == 0:
			texts = append(texts, fmt.Sprintf("(%s ?? %s) == %[2]s", a.name, operands[1]))
		default:
			texts = append(texts, fmt.Sprintf("(%s == nil || %s)", a.name, text))
		}
	}
	return strings.Join(texts, " && ")
}
