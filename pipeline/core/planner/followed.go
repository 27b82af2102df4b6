package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file describes the counters and gauges of a spec, for messages that say what to write in their place.

// Followed is an argument that functions of one kind follow through time.
type Followed struct {
	Text    string // of the argument; of wrapping(x, modulus), only x
	At      string // the first place in the spec that has it
	Kind    functions.Kind
	MaxRate float64 // 0: it has none
	Modulus float64 // of wrapping; 0: it has none
	Input   int
	Uses    []Use

	Chosen, When string // if the argument is When ? Chosen : nil
}

// Use is a call in an aggregate. An operation is described as the aggregate that would replace it.
type Use struct {
	Path, Aggregate string // the aggregate, in the spelling in which Call is a part of it
	Call, Function  string
	Condition       string // of increase_if
}

// Followed lists the arguments of aggregates, each once.
func (p *Plan) Followed() (all []Followed) {
	for _, a := range p.Aggregates {
		for _, c := range a.written {
			i := slices.IndexFunc(p.Calls, func(have call) bool { return have.key == c.Key })
			if i < 0 || !c.Function.Kind.Carried() {
				continue
			}
			u := Use{Path: a.at, Aggregate: a.tree.String(), Call: c.Key, Function: c.Function.Name}
			if c.Y != nil {
				u.Condition = c.Y.ArgKey
			}
			f := Followed{Text: c.ArgKey, At: u.Path, Kind: c.Function.Kind, Input: p.Calls[i].Input, MaxRate: p.MaxRate(p.Calls[i].Input)}
			f.Modulus = c.Modulus
			f.Chosen, f.When = c.Arg.Conditional()
			all = withUse(all, f, u)
		}
	}
	return all
}

// FollowedOf lists what the operations follow of a field.
func (p *Plan) FollowedOf(field stream.Field) (all []Followed) {
	for _, fn := range p.Operations {
		if fn.Kind.Carried() {
			text := fn.Name + "(" + field.Name + ")"
			u := Use{Path: "aggregates." + stream.AvroName(field.Name) + "_" + fn.Name, Aggregate: text, Call: text, Function: fn.Name}
			all = withUse(all, Followed{Text: field.Name, At: "operations", Kind: fn.Kind, Input: field.Input}, u)
		}
	}
	return all
}

func withUse(all []Followed, f Followed, u Use) []Followed {
	i := slices.IndexFunc(all, func(have Followed) bool {
		return have.Text == f.Text && have.Kind == f.Kind && have.MaxRate == f.MaxRate && have.Modulus == f.Modulus
	})
	if i < 0 {
		i, all = len(all), append(all, f)
	}
	all[i].Uses = append(all[i].Uses, u)
	return all
}

// KeyNames names the values that identify a series, in their order. The names that window.keep shares with group_by
// are not among them, because their values belong to the span.
func (p *Plan) KeyNames() []string {
	groups := slices.DeleteFunc(slices.Clone(p.Spec.GroupBy), p.isMatched)
	return slices.Concat(groups, p.Spec.Series, p.seriesWithout())[:p.Keys]
}

// HeldFunctions names the functions of the spec that keep every sample of an open window.
func (p *Plan) HeldFunctions() []string {
	return p.functionsOf(func(k functions.Kind) bool { return k == functions.Held })
}

// FewerHeldSamples says what to do if HeldFunctions keep too many samples in the plan's window.
func (p *Plan) FewerHeldSamples() string {
	if p.MaxSpan() <= 3600e9 {
		return "raise max_samples, or make the window shorter"
	}
	return fmt.Sprintf("raise max_samples, or compute integral in windows of 1h and add up those results with sum in "+
		"a second pipeline that has windows of %s", p.Spec.Window.Length())
}
