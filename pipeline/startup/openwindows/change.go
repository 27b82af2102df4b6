package openwindows

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file says what a change costs from the two specs alone. The dates, and whether the source still has the records
// of the open windows, are not known then.

// Change is how the state of one window size differs between two versions of a spec.
type Change struct {
	Old, Next  *planner.Plan
	Sinks      []string
	Difference checkpoint.Difference
	Lacks      []string // the results that read accumulators which Old does not have
	Unchecked  bool     // Next has a condition in source.expect that Old does not have
	Left       []string // the topics that leave sinks which other topics keep
	OtherBasis bool     // a topic that both versions read has another checkpoint.Basis.Hash
	KeepOpen   bool     // --keep-open-windows
}

// usualRetention is Kafka's default. Sources are taken to have the records of shorter windows, so what these would
// lose otherwise is said, but is no finding.
const usualRetention = 7 * 24 * time.Hour

// OfChange returns what a change does to open windows. Short ones are always computed again.
func OfChange(c Change) (all []Cost) {
	z, w := size{Plan: c.Next}, windows{sinks: c.Sinks}
	if !z.Snapshots.Enabled {
		return nil
	}
	open := "the open " + z.Spec.Window.Length() + " windows"
	add := func(code finding.Code, otherwise string) {
		if z.Spec.Window.Size < usualRetention {
			code = ""
		}
		all = append(all, z.cost(code, w, "%s are computed again if the source still has their first records. Otherwise %s", open, otherwise))
	}
	switch d := c.Difference; {
	case !d.KeepsWindows(true):
		add(finding.RecordsMissing, "the start is refused, unless you skip them with --accept-offsets")
	case !d.KeepsWindows(c.KeepOpen):
		add(finding.RecordsMissing, "the start is refused, unless you continue them under both specs with "+
			"--keep-open-windows, or skip them with --accept-offsets")
	case d != checkpoint.SameRows:
		code, text := fateText(d.FateIfContinued(), false)
		if d == checkpoint.OtherTables {
			text += ". This does not apply if you only add rows that take effect in the future, using the lookup's since column"
		}
		add(code, "they "+text)
	case len(c.Lacks) == 0 && !c.Unchecked:
		all = append(all, z.cost("", w, "%s continue", open))
	}
	if len(c.Lacks) > 0 && c.Difference.KeepsWindows(c.KeepOpen) {
		add(finding.ValuesMissing, fmt.Sprintf("%s %s no value in them", list(c.Lacks), verb(len(c.Lacks) == 1, "has", "have"))+
			z.SuspendedBy(c.Lacks))
	}
	if c.Unchecked && c.Difference.KeepsWindows(c.KeepOpen) {
		add("", "they continue, and their earlier records are not checked against the new conditions in expect"+editLosesMarks)
	}
	if len(c.Left) > 0 {
		all = append(all, z.cost(finding.WindowsPartial, w, "%s are written without the records of %s. To avoid that, keep %s in the source until they are written",
			open, list(c.Left), verb(len(c.Left) == 1, "it", "them")))
	}
	return all
}

// OfSeries returns what a change does to the last samples of series.
func OfSeries(c Change) []Cost {
	old, z := c.Old, size{Plan: c.Next}
	if !old.Carries || !z.Carries || old.CarryMark == z.CarryMark || c.Difference.KeepsSeries(c.KeepOpen) {
		return nil
	}
	text := fmt.Sprintf("series start over with the open %s window, so %s", z.Spec.Window.Length(), startingOver(z.Plan))
	if c.Difference.KeepsSeries(true) {
		text += ". With --keep-open-windows, the series continue from their last samples"
	}
	return []Cost{z.cost(finding.SeriesReset, windows{sinks: c.Sinks}, "%s", text)}
}
