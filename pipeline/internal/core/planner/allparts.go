package planner

import "github.com/aggrun/aggrun/pipeline/expression"

// This file walks through all expressions of a plan, for checks that apply wherever a function is called.

// EachPart calls visit for every part of every expression, with the path of the value in the spec that holds it.
func (p Opened) EachPart(visit func(path string, part expression.Part)) {
	var walk func(path string, part expression.Part)
	walk = func(path string, part expression.Part) {
		visit(path, part)
		for _, operand := range part.Operands() {
			walk(path, operand)
		}
	}
	for _, e := range p.allExpressions() {
		walk(e.at, e.tree.Root())
	}
}

// allExpressions parses those expressions again whose trees the plan has not kept. That cannot fail, since it has compiled.
func (p Opened) allExpressions() (all []parsed) {
	for _, s := range p.Sources {
		for _, d := range s.Derived {
			if !s.inTable(d.name) { // A column that is listed in fields has no expression.
				all = append(all, d.parsed)
			}
		}
		if s.Where != nil {
			tree, _ := p.parser().Parse(s.Spec.Where)
			all = append(all, parsed{at: s.Spec.Path + ".where", tree: tree})
		}
		for _, c := range s.Expect {
			all = append(all, c.parsed)
		}
	}
	for _, a := range p.Spec.Aggregates {
		at := "aggregates." + a.Name
		tree, calls, _ := p.parser().ParseAggregates(a.Text)
		all = append(all, parsed{at: at, tree: tree})
		for _, c := range calls {
			if c.Arg != nil {
				all = append(all, parsed{at: at, tree: c.Arg})
			}
			if c.Y != nil {
				all = append(all, parsed{at: at, tree: c.Y.Arg})
			}
		}
	}
	for _, e := range p.ResultExpressions() {
		tree, _ := p.parser().ParseResults(e.Text)
		all = append(all, parsed{at: e.Path, tree: tree})
	}
	if p.Spans != nil {
		all = append(all, Open(p.Spans.End).allExpressions()...)
	}
	return all
}
