package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file gives accumulators that tell numbers apart what a float64 loses of them. The rests of
// an input are an input of their own, without accumulators. So a group state that keeps its
// records as they are keeps the rests too.

// tellsApart reports whether one of the kinds counts distinct values.
func tellsApart(kinds []functions.Kind) bool {
	return slices.Contains(kinds, functions.Distinct) || slices.Contains(kinds, functions.Cardinality)
}

// addRests adds the rests of the plan's own inputs. Only a field has rests.
func (p *Plan) addRests(compilers []*sourceCompiler) {
	for i, in := range p.Inputs {
		if in.Text || !tellsApart(in.Kinds) && !in.ranks {
			continue
		}
		p.Inputs[i].rests = len(p.Inputs)
		p.Inputs = append(p.Inputs, input{isRest: true})
		for _, d := range compilers {
			d.args = append(d.args, nil)
			of := d.Inputs[i]
			d.Inputs = append(d.Inputs, Argument{meaning: noValues, Slot: d.columnIf(of.field, stream.Rest), derived: d.restsOf(of.derived)})
		}
	}
}

// HasRests reports whether inputs can have rests.
func (p *Plan) HasRests() bool {
	return tellsApart(p.Kinds) || slices.ContainsFunc(p.Inputs, func(in input) bool { return in.rests > 0 })
}

// Rests is the input that holds the rests of an input, or 0 if there is none. A field that joined
// has its rests right after it.
func (p *Plan) Rests(input int) int {
	switch fixed := len(p.Inputs); {
	case input < fixed:
		return p.Inputs[input].rests
	case tellsApart(p.Kinds) && (input-fixed)%2 == 0:
		return input + 1
	}
	return 0
}

// KindsOf are the accumulators of an input: of the plan, or of a field that joined.
func (p *Plan) KindsOf(input int) []functions.Kind {
	switch fixed := len(p.Inputs); {
	case input < fixed:
		return p.Inputs[input].Kinds
	case tellsApart(p.Kinds) && (input-fixed)%2 == 1:
		return nil
	}
	return p.Kinds
}
