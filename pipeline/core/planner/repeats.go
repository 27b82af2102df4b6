package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
)

// This file tells whether a plan can read a topic that has several versions of each record.

// CountingFunctions returns the sorted names of the plan's functions in which every record has weight, such as sum.
func (p *Plan) CountingFunctions() []string {
	names := slices.Clone(p.Spec.Operations)
	for _, c := range p.Calls {
		if !c.presence {
			names = append(names, c.name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return TraitsOf(name).Repeats == functions.Ignored })
	slices.Sort(names)
	return slices.Compact(names)
}
