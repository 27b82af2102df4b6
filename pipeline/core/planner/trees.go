package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file gives access to the trees of a plan's expressions. Compile parses each expression once and keeps its tree.
// A check that wants to know what an expression means has to look at that tree, because the text of the same
// expression can have any spaces, quotes and brackets.

// Parser returns the parser for the expressions of a pipeline with this window.
func Parser(w spec.Window) expression.Parser {
	return expression.Parser{Zone: zoneOf(w), ClockOf: spec.ClockOf}
}

func (p *Plan) parser() expression.Parser { return Parser(p.Spec.Window) }

// WhereTree returns the tree of the source's where, or nil if it has none.
func (s *Source) WhereTree() *expression.Tree {
	if s.where == nil {
		return nil
	}
	return s.where.tree
}

// Derivation returns the tree of a field in the source's derive, or nil for any other name.
func (s *Source) Derivation(name string) *expression.Tree {
	d, _ := s.find(name)
	return d.tree
}

// Formula returns the tree of an aggregate, and the calls that it reads under their keys.
func (a aggregate) Formula() (*expression.Tree, []*expression.Call) { return a.tree, a.written }

// SoleFunction returns the function of an aggregate that is one call and nothing else, and "" for a formula.
func (a aggregate) SoleFunction() string {
	if _, isCall := a.tree.Root().Name(); !isCall {
		return ""
	}
	return a.written[0].Function.Name
}

// TraitsOf returns the traits of an aggregate function. For any other name they are zero, which promises nothing.
func TraitsOf(function string) functions.Traits {
	fn, _ := functions.Lookup(function)
	return fn.Traits
}

// PartsOf returns an expression and all expressions inside it, each before its operands.
func PartsOf(part expression.Part) []expression.Part {
	all := []expression.Part{part}
	for _, operand := range part.Operands() {
		all = append(all, PartsOf(operand)...)
	}
	return all
}

// SymbolOf returns what a part has besides its operands, such as speed, "c", +, sqrt or matches "^a". A Part shows its
// function and its pattern only in String, whose spelling does not depend on that of the spec.
func SymbolOf(part expression.Part) string {
	text := part.String()
	switch {
	case len(part.Operands()) == 0:
		return text
	case part.Operator() == "matches":
		return text[strings.LastIndex(text, `matches "`):]
	case part.Operator() != "":
		return part.Operator()
	}
	function, _, _ := strings.Cut(text, "(")
	return function
}

// EachPart calls visit for every part of every expression, with the path of the value in the spec that holds it.
func (p *Plan) EachPart(visit func(path string, part expression.Part)) {
	var all []parsed
	for _, s := range p.Sources {
		all = append(all, s.trees()...)
		for _, c := range s.Expect {
			all = append(all, c.parsed)
		}
	}
	all = append(all, p.aggregateTrees()...)
	for _, e := range p.ResultExpressions() {
		all = append(all, parsed{at: e.Path, tree: e.Tree})
	}
	for _, e := range all {
		for _, part := range PartsOf(e.tree.Root()) {
			visit(e.at, part)
		}
	}
	if p.Spans != nil {
		p.Spans.End.EachPart(visit)
	}
}

// hasPart reports whether a source's derive or where, or an aggregate, has a part that matches.
func (p *Plan) hasPart(s *Source, matches func(path string, part expression.Part) bool) bool {
	return slices.ContainsFunc(append(s.trees(), p.aggregateTrees()...), func(e parsed) bool {
		return slices.ContainsFunc(PartsOf(e.tree.Root()), func(part expression.Part) bool { return matches(e.at, part) })
	})
}

// trees returns the source's derived fields and its where.
func (s *Source) trees() (all []parsed) {
	for _, d := range s.Derived {
		if !s.inTable(d.name) { // A column that is listed in fields has no expression.
			all = append(all, d.parsed)
		}
	}
	if s.where != nil {
		all = append(all, *s.where)
	}
	return all
}

// aggregateTrees returns the aggregates and the arguments of their calls.
func (p *Plan) aggregateTrees() (all []parsed) {
	for _, a := range p.Aggregates {
		all = append(all, parsed{at: a.at, tree: a.tree})
		for _, c := range a.written {
			if c.Arg != nil {
				all = append(all, parsed{at: a.at, tree: c.Arg})
			}
			if c.Y != nil {
				all = append(all, parsed{at: a.at, tree: c.Y.Arg})
			}
		}
	}
	return all
}
