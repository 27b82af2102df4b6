package planner

import "slices"

// This file tells whether a plan can read a topic that has several versions of each record.

// ignoreRepeats are the functions whose result stays the same if a record comes twice.
var ignoreRepeats = []string{
	"min", "max", "range", "min_by", "max_by", "first", "last", "first_time", "last_time",
	"count_distinct", "approx_count_distinct", "window_start", "window_end", "window_size",
}

// CountingFunctions returns the sorted names of the plan's functions in which every record has weight, such as sum.
func (p Opened) CountingFunctions() []string {
	names := slices.Clone(p.Spec.Operations)
	for _, c := range p.Calls {
		if !c.presence {
			names = append(names, c.name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(ignoreRepeats, name) })
	slices.Sort(names)
	return slices.Compact(names)
}
