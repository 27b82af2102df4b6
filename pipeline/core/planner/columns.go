package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file names the columns of the carry, and finds those that continue the columns of another version of the spec.

// ColumnOf returns the column of the carry that a call reads. Only a call with OfTotal has one.
func (p *Plan) ColumnOf(call int) carry.Column {
	input := p.Calls[call].Input
	var meanings, values []uint64
	for _, s := range p.Sources {
		meanings, values = append(meanings, uint64(s.Inputs[input].meaning)), append(values, uint64(s.Inputs[input].values))
	}
	meaning := poolOf(meanings)
	c := carry.Column{Name: carry.Name{Source: carry.Argument, Text: p.Inputs[input].of}, Meaning: meaning.whole, MeaningBySource: meaning.bySource}
	if p.Inputs[input].of != p.Inputs[input].argument {
		plain := poolOf(values)
		c.Values = plain.whole
		c.ValuesBySource = plain.bySource
	}
	return c
}

// ColumnOfField returns the column of the carry that the operations of a field read.
func (p *Plan) ColumnOfField(source int, f stream.Field) carry.Column {
	c := carry.Column{Name: carry.Name{Source: source, Text: f.Path}, Field: f}
	if f.Slot == Absent { // it is derived
		c.Meaning = uint64(p.Sources[source].Inputs[f.Input].meaning)
	}
	return c
}

// continuations returns the columns of the plan that continue a column of a stored carry. otherFields reports whether
// the version that stored it took other fields, and moves say where its sources are now.
func (p *Plan) continuations(stored carry.Column, otherFields bool, moves checkpoint.Moves) (own []carry.Continuation) {
	if stored.Source == carry.Argument {
		return p.continuationsIn(stored, otherFields, moves)
	}
	for _, source := range moves.Destinations(stored.Source) {
		stored.Source = source
		own = append(own, p.continuationsIn(stored, otherFields, checkpoint.Moves{{From: source, To: source}})...)
	}
	return own
}

// addsModulus reports whether an input has a modulus, and otherwise means what a stored column does.
func (p *Plan) addsModulus(input int, stored carry.Column, moves checkpoint.Moves) bool {
	var meanings []uint64
	for _, s := range p.Sources {
		meanings = append(meanings, uint64(s.Inputs[input].withoutModulus))
	}
	return p.Modulus(input) > 0 && poolOf(meanings).continues(meaningOfColumn(stored), moves)
}

// continuationsIn is continuations for a column whose Source is that of this plan.
func (p *Plan) continuationsIn(stored carry.Column, otherFields bool, moves checkpoint.Moves) (own []carry.Continuation) {
	meant, operated := stored, slices.ContainsFunc(p.Kinds, functions.Kind.Carried)
	if stored.Meaning == 0 && stored.Source >= 0 && stored.Source < len(p.Sources) && !derives(p.Sources[stored.Source].Spec, stored.Text) {
		s := p.Sources[stored.Source]
		if stored.Field = s.rename(stored.Field); operated && (!otherFields || s.mayTake(stored.Text)) {
			own = append(own, carry.Continuation{Column: stored})
		}
		meant.Meaning = uint64(s.meaningOfField(stored.Text))
	}
	add := func(c carry.Column, argument string, addsModulus bool) {
		fedAlike := c.Source == stored.Source || len(p.Sources) == 1 && stored.Source <= 0
		// Earlier releases stored no meanings. The Doc of a derived field is its expression, which tells it from a
		// field of the source that had its name.
		named := stored.Meaning == 0 && c.Source == stored.Source && argument == stored.Text && c.Field.Doc == stored.Field.Doc
		same := fedAlike && meaningOfColumn(c).continues(meaningOfColumn(meant), moves) || named && c.Values == 0
		gone, mayReplace := retired(c, meant, moves)
		sameValues := fedAlike && valuesOfColumn(c).continues(valuesOfColumn(meant), moves) && !mayReplace
		if sameValues && c.Source == carry.Argument {
			c.Retired = gone
		}
		related := sameValues || named
		if related && !slices.ContainsFunc(own, func(o carry.Continuation) bool { return o.Name == c.Name }) {
			own = append(own, carry.Continuation{Column: c, OtherRule: !same, AddsModulus: addsModulus})
		}
	}
	for i, c := range p.Calls {
		if c.OfTotal != nil {
			add(p.ColumnOf(i), p.Inputs[c.Input].argument, p.addsModulus(c.Input, meant, moves))
		}
	}
	for source, s := range p.Sources {
		for _, f := range s.fields {
			if operated {
				add(p.ColumnOfField(source, f), f.Path, false)
			}
		}
	}
	return own
}
