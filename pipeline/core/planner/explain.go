package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file describes a plan for people.

// PlannedExpression is an expression of the spec and what evaluates it.
type PlannedExpression struct {
	Path    string // below the pipeline: source.where, sources[1].derive.norm, aggregates.spread
	Text    string // as the user wrote it
	Backend string // columns or vm
}

// Expressions lists the expressions of the spec, in its order: the derived fields and the
// conditions of each source, then the aggregates, having and top.by. Of an aggregate it gives the expression over
// the results of calls. Accumulated gives the arguments of the calls.
func (p *Plan) Expressions() (all []PlannedExpression) {
	for _, s := range p.Sources {
		for _, n := range s.Spec.Derive {
			i := slices.IndexFunc(s.instances, func(in instance) bool { return in.name == n.Name })
			all = append(all, PlannedExpression{s.Spec.Path + ".derive." + n.Name, n.Text, s.instances[i].expr.Backend()})
		}
		if s.Where != nil {
			all = append(all, PlannedExpression{s.Spec.Path + ".where", s.Spec.Where, s.Where.Backend()})
		}
		for _, c := range s.Expect {
			all = append(all, PlannedExpression{c.Path, c.Text, c.Backend()})
		}
	}
	for i, a := range p.Spec.Aggregates {
		all = append(all, PlannedExpression{"aggregates." + a.Name, a.Text, p.Aggregates[i].Backend()})
	}
	for _, e := range p.ResultExpressions() {
		all = append(all, PlannedExpression{e.Path, e.Text, e.Backend()})
	}
	return all
}

// Accumulated is one argument of aggregate functions, or a derived field, with the
// accumulators that are fed with it in each window, group and partition.
type Accumulated struct {
	Of       string     // the argument; equal ones have one text
	Readers  [][]string // the functions that read each accumulator
	Backends []string   // that evaluate the argument, each once; none if it is only a field or a derived field
}

// Accumulated lists the arguments that follow from the spec alone, each once. Every other field
// that operations are computed of has the accumulators that the operations need.
func (p *Plan) Accumulated() []Accumulated {
	var all []Accumulated
	for i, in := range p.Inputs {
		if len(in.Kinds) == 0 || slices.Contains(p.Failures, i) { // rests, the y of a pair, or a condition of expect
			continue
		}
		a := Accumulated{Of: in.of, Readers: make([][]string, len(in.Kinds))}
		for j, f := range p.Operations {
			if in.operated {
				a.read(p.Slots[j], f.Name)
			}
		}
		for _, c := range p.Calls {
			if c.Input == i && !c.presence {
				a.read(c.Slot, c.name)
			}
		}
		if len(a.Readers) == 1 && a.Readers[0] == nil && slices.ContainsFunc(p.Calls, func(c call) bool { return c.presence && c.Input == i }) { // only window.empty reads it
			continue
		}
		for _, s := range p.Sources {
			if e := s.Inputs[i].Expr; e != nil && !slices.Contains(a.Backends, e.Backend()) {
				a.Backends = append(a.Backends, e.Backend())
			}
		}
		all = append(all, a)
	}
	return all
}

// read notes a reader of an accumulator, each once.
func (a *Accumulated) read(slot int, name string) {
	if !slices.Contains(a.Readers[slot], name) {
		a.Readers[slot] = append(a.Readers[slot], name)
	}
}

// NamedField is a field that the spec names for what it computes: event time,
// groups, conditions, derived fields and aggregates.
type NamedField struct {
	Path   string // in the source's records
	Form   stream.Form
	Shared bool // if there are several sources, another one may have it instead
	// AnyType says that the Form is Number only because an expression takes numbers among other types, as last does.
	AnyType bool
}

// Named lists the fields that the spec names of a source, some of them several times. It leaves
// out the fields of its patterns, and those of operations.
func (p *Plan) Named(source int) (fields []NamedField) {
	s := p.Sources[source]
	for _, n := range s.needs {
		anyType := false
		if (n.form == stream.Key || n.form == stream.Presence) && s.feedsLookupKey(n.path) {
			n.form = stream.Key // The id 007 in a CSV file must not become the number 7.
		} else if n.read.Name != "" && n.form != stream.Text && n.form != stream.Boolean {
			anyType = n.form == stream.Key
			n.form = stream.Number // an expression takes a number wherever it takes several types
		}
		if s.TimeIndex() >= 0 && n.at == s.Spec.Path+".derive."+s.Spec.Time.Field && n.form == stream.Number {
			n.form = stream.Time // event time is computed of it
		}
		if n.path != "" && !stream.IsHeader(n.path) {
			fields = append(fields, NamedField{n.path, n.form, n.shared && len(p.Sources) > 1, anyType})
		}
	}
	return fields
}
