package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file finds the results that have no value in a window, since one of its panes was begun by a version of
// the spec that lacked their accumulators.

// Blanks says which results of a window have no value.
type Blanks struct {
	plan     *Plan
	bySource [][]shape.Accumulator
}

// Blanks returns those of a window whose panes have inherited this, by source.
func (p *Plan) Blanks(bySource []shape.Inherited) *Blanks {
	b := &Blanks{plan: p}
	for _, inherited := range bySource {
		b.bySource = append(b.bySource, inherited.Lacks)
	}
	return b
}

func (b *Blanks) lacks(source, input int, kind functions.Kind) bool {
	of := shape.Fields
	if input < len(b.plan.Inputs) {
		of = b.plan.Sources[source].Inputs[input].meaning
	}
	return slices.Contains(b.bySource[source], shape.Accumulator{Of: of, Kind: kind})
}

// Operation reports whether an operation of a field has no value.
func (b *Blanks) Operation(source int, f *stream.Field, op int) bool {
	return b.lacks(source, f.Input, b.plan.Operations[op].Kind)
}

// Aggregate reports whether an aggregate has no value. One lacking call is enough, whatever the formula would make
// of a missing value.
func (b *Blanks) Aggregate(i int) bool {
	for _, read := range b.plan.Aggregates[i].calls {
		c := &b.plan.Calls[read]
		for source := range b.bySource {
			if c.Input >= 0 && b.lacks(source, c.Input, b.plan.Inputs[c.Input].Kinds[c.Slot]) {
				return true
			}
		}
	}
	return false
}

// names returns the results that have no value. An operation that no field has is named as min_*.
func (b *Blanks) names(source int, fields []stream.Field) (names []string) {
	for op, fn := range b.plan.Operations {
		all := b.lacks(source, len(b.plan.Inputs), fn.Kind)
		if all {
			names = append(names, b.plan.Naming.Fill(fn.Name, "*"))
		}
		for i := range fields {
			if !all && b.Operation(source, &fields[i], op) {
				names = append(names, b.plan.Naming.Of(fn.Name, fields[i].Name))
			}
		}
	}
	for i, a := range b.plan.Spec.Aggregates {
		if b.Aggregate(i) {
			names = append(names, a.Name)
		}
	}
	return names
}

// columns returns those of the carry that only lacking accumulators feed.
func (b *Blanks) columns(source int, fields []stream.Field) (columns []carry.Name) {
	lacksAll := func(input int, kinds []functions.Kind) bool {
		return slices.ContainsFunc(kinds, functions.Kind.Carried) &&
			!slices.ContainsFunc(kinds, func(k functions.Kind) bool { return k.Carried() && !b.lacks(source, input, k) })
	}
	for i, c := range b.plan.Calls {
		if c.OfTotal == nil || c.presence {
			continue
		}
		var kinds []functions.Kind // not all of the input's: those of operations have another column
		for _, other := range b.plan.Calls {
			if other.Input == c.Input {
				kinds = append(kinds, b.plan.Inputs[c.Input].Kinds[other.Slot])
			}
		}
		if lacksAll(c.Input, kinds) {
			columns = append(columns, b.plan.ColumnOf(i).Name)
		}
	}
	for _, f := range fields {
		if lacksAll(f.Input, b.plan.Kinds) {
			columns = append(columns, b.plan.ColumnOfField(source, f).Name)
		}
	}
	return columns
}

// lacksOf returns the results that lack a value in the windows of a snapshot's open panes.
func (p *Plan) lacksOf(topic string, link []byte, starts []int64) (checkpoint.Lacks, error) {
	source, _ := p.SourceOf(topic)
	return p.lacksIn(source, link, starts)
}

// ChangeFrom compares a source with that of another version, which has the fields of a layout. It returns how their
// rows differ, and the results that would have no value in a window which that version has begun.
func (p *Plan) ChangeFrom(source int, old *Layout) (checkpoint.Difference, []string) {
	own := p.Sources[source].identity
	if own != (checkpoint.Identity{}) {
		own.Frame = p.Sources[source].frameAt(old.index)
	}
	return own.DifferenceFrom(old.source.identity), p.LacksAfter(source, old).Results
}

// LacksAfter returns what a source would lack in a window that the version with a layout has begun.
func (p *Plan) LacksAfter(source int, old *Layout) checkpoint.Lacks {
	link := FirstLink(old.Stored(), shape.Description{Shape: old.plan.Shape(old.index)})
	lacks, _ := p.lacksIn(source, link, []int64{0}) // fields whose names clash are refused at the start
	return lacks
}

// Baselines returns the results that follow series, and whose arguments have no samples in a carry.
func (p *Plan) Baselines(t *carry.Table) (names []string) {
	hasFields := false
	var derived []string
	for source := range p.Sources {
		if len(t.Fields(source)) > 0 { // Otherwise the source may belong to other shards.
			hasFields = true
			derived = append(derived, p.derivedWithoutColumns(source, t)...)
		}
	}
	for _, fn := range p.Operations {
		if !fn.Kind.Carried() {
			continue
		}
		if !hasFields {
			names = append(names, p.Naming.Fill(fn.Name, "*"))
		}
		for _, field := range sortedSet(derived) {
			names = append(names, p.Naming.Of(fn.Name, field))
		}
	}
	for i, a := range p.Spec.Aggregates {
		if slices.ContainsFunc(p.Aggregates[i].calls, func(c int) bool { return p.Calls[c].OfTotal != nil && !t.Has(p.ColumnOf(c).Name) }) {
			names = append(names, a.Name)
		}
	}
	return names
}

// derivedWithoutColumns returns the derived fields of a source that have operations, but no column in a carry.
func (p *Plan) derivedWithoutColumns(source int, t *carry.Table) (names []string) {
	for _, f := range p.Sources[source].fields {
		if !t.Has(p.ColumnOfField(source, f).Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// mayAddFields reports whether operations may follow a field of a topic through time that has no samples in a carry.
// otherFields says that the version which stored it may have taken other fields. A glob, or a source without the fields
// setting, can then take a field that was left out before, and only the next records will show that.
func (p *Plan) mayAddFields(topic string, t *carry.Table, otherFields bool) bool {
	source, isRead := p.SourceOf(topic)
	if !isRead || !slices.ContainsFunc(p.Kinds, functions.Kind.Carried) {
		return false
	}
	s := p.Sources[source]
	mayBeNew := func(sel selector) bool {
		return sel.glob || !s.derives(sel) && !s.excludes(sel.text) && !t.Has(carry.Name{Source: source, Text: sel.text})
	}
	mayTakeMore := otherFields && (s.takesAll() || slices.ContainsFunc(s.take, mayBeNew))
	return mayTakeMore || p.derivedWithoutColumns(source, t) != nil
}

func (p *Plan) lacksIn(source int, link []byte, starts []int64) (lacks checkpoint.Lacks, err error) {
	layout := p.NewLayout(source)
	if _, err := layout.Restore(link); err != nil {
		return lacks, err
	}
	t, err := p.Translate(source, link, layout.Fields)
	if err != nil {
		return lacks, err
	}
	inherited := make([]shape.Inherited, len(p.Sources))
	for _, start := range starts {
		inherited[source] = t.Inherits(start)
		// Few schemas have a field called count, so that alone is not worth a replay of every open month.
		lacks.Narrow = lacks.Narrow || inherited[source].Narrow && p.TakesQuoted(p.Sources[source])
		blanks := p.Blanks(inherited)
		if blanks.lacksCheck(source) {
			lacks.Unchecked = true
			lacks.UncheckedThrough = p.LastEnd(p.Nearest(start))
		}
		if names := blanks.names(source, layout.Fields); names != nil {
			lacks.Results, lacks.Through = sortedSet(append(lacks.Results, names...)), p.LastEnd(p.Nearest(start))
			for _, column := range blanks.columns(source, layout.Fields) {
				lacks.Columns = appendNew(lacks.Columns, column)
			}
		}
	}
	added := t.Inherits(stream.None).Lacks // no pane has inherited anything there
	for _, input := range p.Failures {
		added = slices.DeleteFunc(added, func(a shape.Accumulator) bool { return a.Of == p.Sources[source].Inputs[input].meaning })
	}
	lacks.Added = lacks.Results != nil && len(added) > 0
	lacks.Counter = lacks.Added && slices.ContainsFunc(added, func(a shape.Accumulator) bool { return a.Kind == functions.Counter })
	return lacks, nil
}
