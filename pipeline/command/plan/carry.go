package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file finds what a deploy does to counters, held values and empty windows.

// checkCarry reports a change of max_gap, and held values that no result would have.
func (c *change) checkCarry() {
	next := c.next.Plan
	if b := c.base; b != nil && b.Plan.Carries && next.Carries && !c.has(finding.ValuesChanged) && otherGaps(b.Plan, next) {
		c.report(finding.New(finding.ValuesChanged, "The setting max_gap changes, so series with gaps between their "+
			"samples will get different results."), "max_gap")
	}
	if slices.Contains(next.CarriedFunctions(), "integral") && !next.Spec.Window.Empty {
		c.state = append(c.state, finding.New(finding.HeldValuesLost, "A sum over the results of integral can be too "+
			"low, because a group gets no result for a window in which it has no records. If a series can be silent "+
			"for a whole window, write %s.", next.Spec.Advise(advice.Set("window.empty", true))).At(next.Spec, "window"))
	}
	// Recent records rarely show a value that lapses, since that can take months.
	if held := next.HeldFunctions(); len(held) > 0 && next.Carries && next.Spec.MaxGap == 0 {
		f := finding.New(finding.MaxGapDefault, "A series drops out of %s after %s without a sample, which is the default "+
			"max_gap. If the source reports only changes, set max_gap to the longest time that a value may last.",
			list(held), words.Nanoseconds(next.MaxGap))
		c.state = append(c.state, f.Keyed().At(next.Spec, "max_gap"))
	}
}

// otherGaps reports whether max_gap differs. Its default for differences applies only while there are any.
func otherGaps(a, b *planner.Plan) bool {
	return a.MaxGap != b.MaxGap || a.Spec.MaxGap != b.Spec.MaxGap && a.DifferenceGap != b.DifferenceGap
}

func (d *deployed) carryMark() checkpoint.CarryMark {
	for _, topic := range sortedKeys(d.commits) {
		if k := d.commits[topic]; k.Fingerprint == d.fingerprint {
			mark, _ := k.Carried()
			return mark
		}
	}
	return 0
}

// withoutSeries leaves out the aspects that differ only in series, max_gap or window.empty, as far as that
// can be told. These settings share their hashes with group_by and window.
func (d *deployed) withoutSeries(v *version, aspects []string) []string {
	p := d.inItsOrder(v.Spec)
	if d.carryMark() == checkpoint.MarkOfCarry(p) {
		return without(aspects, []string{specfields.HashWindow})
	}
	p.Series, p.MaxGap, p.Window.Empty = nil, 0, false
	return without(aspects, without([]string{specfields.HashWindow, specfields.HashGroups}, d.differsFrom(p)))
}
