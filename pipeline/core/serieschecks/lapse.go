package serieschecks

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file warns of a held value that lapses under the default max_gap. A bucket that reports 3 GB on 1 January, and
// then nothing because nothing changes, drops out of monthly results 62 days later.
//
// This is no row in the table of checks. Those know only some series, and only since the worker started, which is rarely
// two months ago. So package windows finds lapses in the series state, and reports them here.

// yearsOfHolding is the max_gap that is suggested for sources that report only changes.
const yearsOfHolding = "3650d"

// WantsLapses reports whether a lapse would be news. A spec that sets max_gap has chosen when values lapse. One report is
// enough, because all series have the same cure.
func (o *Observer) WantsLapses() bool { return o.wantsLapses }

func lapsesByDefault(plan *planner.Plan) bool {
	return plan.Spec.MaxGap == 0 && len(plan.HeldFunctions()) > 0
}

// Lapsed notes that the argument with a text has had no sample for longer than max_gap after the given one. values are
// those of group_by and series. The report waits for Shard.Close, when the checks have seen the same windows.
func (o *Observer) Lapsed(text string, values []stream.GroupValue, sample functions.Point) {
	o.wantsLapses = false
	if name := seriesName(o.plan, values); name != "" {
		text += " of series " + name
	}
	o.lapse = fmt.Sprintf("The value %s was %s, and then had no sample for more than %s, which is the default max_gap. "+
		"The results leave it out from then on.", text, number(sample.Value), words.Nanoseconds(o.plan.MaxGap))
}

// reportLapse adds the finding for the lapse that was noted, if there is one.
func (o *Observer) reportLapse() {
	if o.lapse == "" {
		return
	}
	f := finding.New(finding.HeldValueLapsed, "%s Set max_gap to the longest time that a value may last.", o.lapse)
	// Devices that report regularly have failed when they fall silent, so their values must not be held for years.
	reportsRegularly := slices.ContainsFunc(o.found, func(f finding.Finding) bool { return f.Code == finding.HeldTooLong })
	if !reportsRegularly {
		edits := []advice.Edit{advice.Set("max_gap", yearsOfHolding)}
		if slices.Contains(o.plan.HeldFunctions(), "integral") && !o.plan.Spec.Window.Empty {
			edits = append(edits, advice.Set("window.empty", true)) // Otherwise the silent windows still have no results.
		}
		f = finding.New(finding.HeldValueLapsed, "%s If the source reports only changes, write %s.", f.Message, o.plan.Spec.Advise(edits...))
	}
	f = f.Quoting(o.lapse, "A series had no sample for longer than the default max_gap, and the results leave it out from then on.")
	o.found = append(o.found, f.Keyed().At(o.plan.Spec, "max_gap"))
	o.lapse = ""
}
