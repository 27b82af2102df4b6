package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says which types aggregates have before there are results, for the schema of a sink. One
// that only chooses among fields, such as last(x), has the types that writer schemas give these.

// aggregate is a compiled aggregate.
type aggregate struct {
	*expression.Expression       // over the values of calls
	calls                  []int // that it reads
	chooses                []int // if it has no type: the inputs whose values it may have

	at      string             // its path in the spec
	tree    *expression.Tree   // reads each call under the call's Key
	written []*expression.Call // the calls in tree
}

// chosenFields gives the paths of the fields whose values an argument without a type may have.
func (d *sourceCompiler) chosenFields(c *expression.Checked) (paths []string) {
	d.eachValueRead(c, func(r expression.Read) {
		if r.Type == expression.Value {
			paths = append(paths, r.Name, d.path(r.Name)) // derived fields have the source's own names
		}
	})
	return paths
}

// noteTypes notes the types that a writer schema gives a field, if an aggregate may have its values.
// It reports whether one of them is new.
func (l *Layout) noteTypes(path string, types []stream.KeyType) (grew bool) {
	if l.source.Spec.Format.Schemaless() || isMeta(path) { // these may lack a schema
		return false
	}
	for i, a := range l.source.Inputs {
		for _, t := range types {
			if has := (inputType{i, t == stream.KeyText}); slices.Contains(a.from, path) && !slices.Contains(l.types, has) {
				l.types, grew = append(l.types, has), true
			}
		}
	}
	return grew
}

// inputType says that an input can have strings, or numbers.
type inputType struct {
	input    int
	isString bool
}

// aggregateOf describes aggregate i, with what the layouts say about it.
func (p *Plan) aggregateOf(i int, layouts []*Layout) stream.Aggregate {
	a, named := p.Aggregates[i], p.Spec.Aggregates[i]
	out := stream.Aggregate{Name: named.Name, Text: named.Text, Strings: a.Type() == expression.Text}
	out.List = p.IsList(i)
	out.Numbers = !out.Strings && a.Type() != expression.Value
	for _, s := range p.Sources {
		for _, input := range a.chooses {
			out.Strings = out.Strings || s.Inputs[input].columns != nil
		}
	}
	for _, l := range layouts {
		for _, input := range a.chooses {
			out.Strings = out.Strings || l != nil && slices.Contains(l.types, inputType{input, true})
			out.Numbers = out.Numbers || l != nil && slices.Contains(l.types, inputType{input, false})
		}
	}
	return out
}

// Untyped lists the aggregates whose types the schema of the sink has to learn from results.
func (p *Plan) Untyped() (indexes []int) {
	for i, a := range p.Aggregates {
		_, hasSinkType := p.Spec.Sink.Types[p.Spec.Aggregates[i].Name]
		if a.Type() == expression.Value && p.Spec.Sink.NeedsRegistry() && !hasSinkType {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
