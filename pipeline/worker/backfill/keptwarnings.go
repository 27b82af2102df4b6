package backfill

import (
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file warns, at the end of a backfill, of the windows in which it has not written results so as to protect the
// stored ones. account.keptWindows has them by the reason of their decision, each from the start of the first such window
// to the end of the last.

// warnOfKept logs a warning if any window was kept for a reason. format has a verb for each end of these windows.
func (r *reporter) warnOfKept(reason decision.Reason, format string) {
	if windows := r.account.keptWindows[reason]; windows != (engine.Gap{}) {
		r.warnOfWindows(windows, format)
	}
}

// warnOfLeftoverInputs names the windows that were left as they are, and the flag that lets them be written.
func (r *reporter) warnOfLeftoverInputs() {
	remedy := "Backfill the earlier stages over these windows with --overwrite and --withdraw, and then this pipeline."
	if r.task.request.Withdraw {
		remedy += " If that backfill keeps the leftovers, its warnings say why."
	}
	remedy += strings.ReplaceAll(r.predecessorAdvice, "%", "%%")
	r.warnOfKept(decision.LeftoverInputs, "Some windows from %s to %s are left as they are, because an earlier "+
		"stage has leftover results for them, whose records would be counted twice. "+remedy)
}

// warnOfWorseWindows warns of the windows whose total count would have fallen.
func (r *reporter) warnOfWorseWindows() {
	count := len(r.account.worseWindows)
	found := "The backfill has found fewer records for " + words.Plural(count, "window") + " between %s and %s than the " +
		"existing results have"
	if r.isCutShort {
		r.warnOfKept(decision.LowerTotal, found+". These results are kept, because --max-lateness may have left records out. "+
			"Run the backfill again without that flag.")
		return
	}
	r.warnOfKept(decision.LowerTotal, found+", and retention or a deletion has removed records from the source. These results "+
		"are kept and may be right. If the source is complete from there on, run the backfill again with "+
		"`--complete-from %[1]s`.")
}

// warnOfFewer warns of the windows in which single results would have had fewer records.
func (r *reporter) warnOfFewer() {
	r.warnOfKept(decision.CountedMore, "Some results from %s to %s are kept, because an earlier backfill or revision of the "+
		"same spec has counted more records. Either the source has lost records or topics since then, or "+
		"--max-lateness has left some out. To get the lower counts anyway, write them to another topic with --sink.")
	r.warnOfKept(decision.FewerRecords, "The first windows of the source, from %s to %s, have fewer records than their existing "+
		"results. Retention has probably removed some, so these results are kept. If the spec now leaves out more "+
		"records on purpose, run the backfill again with `--complete-from %[1]s`.")
}

// warnOfConflicts warns of the windows whose missing results were not written.
func (r *reporter) warnOfConflicts() {
	otherCause := ""
	if r.plan.Spec.Having != "" {
		otherCause = "This also happens if the existing results of a window no longer pass having. "
	}
	r.warnOfKept(decision.Conflict, "Some windows from %s to %s are left out because the sink has results "+
		"with other groups or another window size for the same time, so their records could be counted twice. "+
		otherCause+"To write them anyway, run the backfill with --overwrite, and check which old results the "+
		"consumers of the sink should drop.")
}

// warnOfRankings warns of the windows that keep their results, although the backfill has found other winners.
func (r *reporter) warnOfRankings() {
	r.warnOfKept(decision.KeptRanks, "Some windows from %s to %s keep their whole ranking, because the "+
		"source may have lost records of a group in it. Replacing only the other results could give two groups the "+
		"same rank. If retention has removed none of their records, run the backfill again with `--complete-from %[1]s`.")
	if r.task.traits.replaces {
		r.warnOfKept(decision.NewWinner, "In the first windows of the source, from %s to %s, top now selects "+
			"groups that the sink does not have. They are not added, because retention may have removed records of the "+
			"earlier winners. If these windows are complete, run the backfill again with `--complete-from %[1]s`.")
		return
	}
	remedy := "run the backfill with --overwrite"
	if !r.task.traits.usesLiveSink {
		remedy = "choose another --sink"
	}
	r.warnOfKept(decision.NewWinner, "In some windows from %s to %s, top now selects groups that the sink does "+
		"not have. They are not added, because these windows already have results. To write the new ranking, "+remedy+".")
}
