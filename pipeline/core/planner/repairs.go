package planner

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/specfields"
)

// UnsafeToRepair names the settings and the functions of a plan that are not known to be safe in a backfill which nobody has
// reviewed. Their tables have the decisions.
func (p *Plan) UnsafeToRepair() []string {
	used := slices.Clone(p.Operations)
	for i := range p.Calls {
		if fn, isInSpec := functions.Lookup(p.FunctionOf(i)); isInSpec {
			used = append(used, fn)
		}
	}
	names := specfields.UnsafeToRepair(p.Spec)
	for _, fn := range used {
		if fn.Traits.Repair != functions.Safe && !slices.Contains(names, fn.Name) {
			names = append(names, fn.Name)
		}
	}
	return names
}
