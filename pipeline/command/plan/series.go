package plan

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// This file finds what a change does to the names that tell series apart.

// checkMergedSeries warns if counters that the base tells apart would be taken for one. That has a code of its
// own: series-reset is a gap in one window, which people allow, and this spoils every result.
func (c *change) checkMergedSeries() {
	old, next := c.base.Spec, c.next.Spec
	functions := c.next.Plan.CarriedFunctions()
	lost := slices.DeleteFunc(without(seriesOf(old), seriesOf(next)), func(name string) bool {
		return slices.ContainsFunc(seriesOf(next), func(object string) bool { _, ok := spec.EntryOf(object, name); return ok })
	})
	replaced := len(without(next.Series, seriesOf(old))) > 0
	if len(lost) == 0 || replaced || len(functions) == 0 || len(c.base.Plan.CarriedFunctions()) == 0 || next.Window.Kind() != spec.KindClock {
		return
	}
	path := "group_by"
	if slices.Contains(old.Series, lost[0]) {
		path = "series"
	}
	c.report(finding.New(finding.SeriesMerged, "Series are no longer told apart by %s. If a group has several series, "+
		"%s would mix their samples, and results could be far too large. To keep them apart, write %s.",
		list(lost), list(functions), next.Advise(advice.Set("series", slices.Concat(next.Series, lost)))), path)
}

func seriesOf(p spec.Pipeline) []string { return slices.Concat(p.Series, p.GroupBy, p.Without) }

// placeResets moves each series-reset to a setting that has changed. The checks of startup know only the new
// version, and point at its window.
func (c *change) placeResets() {
	i := slices.IndexFunc(c.fields, func(f specfields.Change) bool {
		return slices.ContainsFunc(strings.Split(f.Path, "."), func(step string) bool {
			return slices.Contains([]string{"where", "missing", "time", "group_by", "without", "series"}, step)
		})
	})
	for _, all := range [][]finding.Finding{c.findings, c.state} {
		for k, f := range all {
			if i >= 0 && f.Code == finding.SeriesReset {
				all[k] = f.At(c.next.Spec, c.fields[i].Path)
			}
		}
	}
}
