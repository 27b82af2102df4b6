package simulation

import (
	"cmp"
	"slices"
)

// This file judges series that a lookup table moves between groups. The judge follows the device through all groups.
// A step counts in the group of the sample at which it ends, and a value holds in its group until the device's next
// sample, wherever that is.

// followedGroups returns the groups of a window, given their samples. Each can see what the others had when the window
// began, so they can be judged and remembered in any order.
func (j *judge) followedGroups(l *shardModel, start int64, samples map[string][]sample) (all []followedGroup) {
	var whole *wholeWindow
	if j.s.seriesMove() {
		whole = &wholeWindow{samples: samples, history: l.history.clone()}
	}
	columns := j.s.columns()
	for group, own := range samples {
		g := followedGroup{judge: j, l: l, start: start, id: group, samples: own, columns: columns, whole: whole}
		g.sortSamples()
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b followedGroup) int { return cmp.Compare(a.id, b.id) })
	return all
}

// wholeWindow has the samples of all groups of a window, and the history before it.
type wholeWindow struct {
	samples map[string][]sample
	history history
}

// addPointsElsewhere adds to each series of the group the points that its device has in other groups.
func (g followedGroup) addPointsElsewhere(column string, all map[string][]point) {
	add := func(group, series string, p point) {
		if group == g.id || all[series] == nil || g.s.fixedPart(group) != g.s.fixedPart(g.id) {
			return
		}
		p.elsewhere = true
		all[series] = append(all[series], p)
		g.s.noteIf(movedSeries, true)
	}
	for group, known := range g.whole.history[column] {
		for series, p := range known {
			add(group, series, p)
		}
	}
	for group, samples := range g.whole.samples {
		for _, s := range samples {
			if v := g.columns[column](s); v == v {
				add(group, g.seriesOf(s), point{at: s.at, value: v})
			}
		}
	}
	for _, points := range all {
		slices.SortStableFunc(points, func(a, b point) int { return cmp.Compare(a.at, b.at) })
	}
}
