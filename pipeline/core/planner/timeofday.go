package planner

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out whether records that have only a date are as good as those with a time of day.

// NeedsTimeOfDay reports whether the results can depend on the time of day of a source's records, in the zone of its
// time field.
func (p *Plan) NeedsTimeOfDay(source int) bool {
	s := p.Sources[source]
	if s.Spec.Time == nil || len(s.views) > 0 || s.Spec.Unique != nil || p.has(usesTimes) {
		return true
	}
	if slices.ContainsFunc(s.UsedTables, UsedTable.IsDated) {
		return true
	}
	zone := zoneOf(spec.Window{Timezone: s.Spec.Time.Timezone})
	return slices.ContainsFunc(p.Spec.Sizes(), func(size spec.Pipeline) bool { return cutsDays(size.Window, zone) })
}

// cutsDays reports whether a window can begin or end at another time than midnight in a zone.
func cutsDays(w spec.Window, zone string) bool {
	const day = 24 * 3600e9
	isSameZone := cmp.Or(zoneOf(w), "UTC") == cmp.Or(zone, "UTC")
	return w.Kind() != spec.KindClock || w.Advance%day != 0 || w.Offset%day != 0 || !isSameZone
}

// usesTimes reports whether the result of a kind of accumulator can depend on the times of its values within a window.
func usesTimes(k functions.Kind) bool {
	return k.Carried() || slices.Contains([]functions.Kind{functions.Ends, functions.TextEnds, functions.Comoments, functions.Earliest}, k)
}
