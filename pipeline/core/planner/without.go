package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles without. Package spec has removed whole parts of group_by; entries of objects are
// removed from the key of each row.

// compileWithout gives each object of group_by the entries to leave out. If the plan follows series, what
// without removes still tells these apart: the counters of two pods are not one counter that jumps.
func (p *Plan) compileWithout(compilers []*sourceCompiler) (errs spec.Errors) {
	for i, group := range p.Spec.GroupBy {
		for _, d := range compilers {
			d.Groups[i].Without = p.entriesWithout(group)
		}
	}
	// window.empty counts too, so that the keys of a carry stay the same when a function of series comes or goes.
	if len(p.CarriedFunctions()) == 0 && (!p.Spec.Window.Empty || p.Spec.Window.Kind() != spec.KindClock) {
		return nil
	}
	for _, written := range p.seriesWithout() {
		errs = append(errs, p.addSeries(compilers, "without", written)...)
	}
	return errs
}

// entriesWithout returns the entries that without removes from a part of group_by.
func (p *Plan) entriesWithout(group string) (entries []string) {
	for _, name := range p.Spec.Without {
		if entry, ok := spec.EntryOf(group, name); ok {
			entries = append(entries, entry)
		}
	}
	return entries
}

// seriesWithout returns what the groups would have more without without: each object with all its entries,
// whatever their types are, and the parts that are gone.
func (p *Plan) seriesWithout() (names []string) {
	for _, name := range p.Spec.Without {
		if i := slices.IndexFunc(p.Spec.GroupBy, func(g string) bool { _, ok := spec.EntryOf(g, name); return ok }); i >= 0 {
			name = p.Spec.GroupBy[i]
		}
		names = appendNew(names, name)
	}
	return names
}

// pathsWithout returns where a source's records have the entries that without names.
func (s *Source) pathsWithout() (paths []string) {
	for _, g := range s.Groups {
		for _, entry := range g.Without {
			if g.path != "" && stream.InValue(g.path) {
				paths = append(paths, g.path+"."+entry)
			}
		}
	}
	return paths
}

// Sums reports whether an operation or an aggregate adds up the values of all rows, whatever their series.
func (p *Plan) Sums() bool {
	return slices.Contains(p.Spec.Operations, "sum") || slices.ContainsFunc(p.Calls, func(c call) bool { return c.name == "sum" })
}
