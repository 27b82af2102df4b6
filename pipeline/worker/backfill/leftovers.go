package backfill

import "github.com/aggrun/aggrun/pipeline/core/decision"

// This file reports the stored results that a backfill with --overwrite has neither yielded nor withdrawn, although its
// user expects them to be replaced. Such a result is a leftover if the spec has no records for it, for example because
// its where has changed. Otherwise it has an excuse, which says why it may be right (package decision).

// leftoverCounts counts the stored results that stay. The zero value has none.
type leftoverCounts struct {
	byExcuse map[decision.Reason]int // None counts the leftovers.
	foreign  int64                   // the leftovers that another pipeline has written, such as this one under a former id
}

// countLeftovers counts the results that are still in sink.inSink at the end of a backfill. worseWindows has the
// closesMillis of the windows that were kept for their totals, which another warning names.
//
// A backfill that withdraws has removed its own leftovers by then. So any that remains is foreign: it was either kept as
// decision.OfFormerID, or is of another writer, about whose results no decision is made.
func countLeftovers(sink *sinkContents, worseWindows map[int64]bool, withdraws bool) leftoverCounts {
	counts := leftoverCounts{byExcuse: map[decision.Reason]int{}}
	for id := range sink.inSink.all() {
		excuse := sink.excuses[id]
		switch {
		case withdraws && excuse == decision.None:
			counts.foreign++
		case !worseWindows[id.closesMillis]:
			counts.byExcuse[excuse]++
		}
	}
	return counts
}

const leftoverAdvice = "Run the backfill again with --withdraw to write a tombstone for each, or remove them from " +
	"downstream systems yourself."

// warnOfLeftovers warns of the stored results that stay, with one warning for each excuse.
func (r *reporter) warnOfLeftovers() {
	byExcuse := r.account.leftovers.byExcuse
	filters := r.plan.LeavesOutResults()
	uncertain := byExcuse[decision.PerhapsRemoved] + byExcuse[decision.PerhapsMisjudged]
	if uncertain > 0 && filters {
		r.warnOfCount(int64(uncertain), "result", "The sink has %s that having or top would now leave out, but perhaps "+
			"only because retention has removed earlier records. Such results are kept and may be right.")
	} else if uncertain > 0 {
		r.warnOfCount(int64(uncertain), "result", "The sink has %s for which the source has no "+
			"record left, perhaps because of retention. Such results are kept and may be right. If you "+
			"know from when the source is complete, run the backfill again with --complete-from.")
	}

	if n := byExcuse[decision.AtEdgeOfRange]; n > 0 {
		r.warnOfCount(int64(n), "result", "The sink has %s of sessions that this spec no longer yields, near the ends of "+
			"the range. Such results are kept, because their records may now belong to sessions that were not written. "+
			"To be sure, run the backfill again over a longer range, once these sessions have closed.")
	}
	r.warnOfRejectedLeftovers(byExcuse[decision.PerhapsRejected])
	if r.account.markedResults > 0 {
		r.warnOfCount(r.account.markedResults, "result", "The backfill has added the warning for the rejected records to %s that it has kept.")
	}
	if foreign := r.account.leftovers.foreign; foreign > 0 {
		r.warnOfCount(foreign, "result", "The sink has %s that this spec does not yield, from another pipeline or "+
			"program. A backfill withdraws only the results of its own pipeline, so these are kept.")
	}

	leftovers := byExcuse[decision.None]
	if leftovers == 0 {
		return
	}
	switch {
	case r.isCutShort:
		r.warnOfCount(int64(leftovers), "result", "The sink has %s for which no record came before --max-lateness. Such "+
			"results are kept and may be right. To be sure, run the backfill again without that flag.")
	case r.plan.Spec.Window.Spans != nil:
		// The run does not know how far back the topic of window.from is complete.
		r.warnOfCount(int64(leftovers), "result", "The sink has %s of spans or groups that were not computed again. Such "+
			"results are kept, and may be right if the topic in window.from has lost the records that declared them. "+
			"Otherwise this spec no longer yields them, so remove them from downstream systems.")
	case filters:
		r.warnOfCount(int64(leftovers), "result", "The sink has %s that having or top would now leave out, or for which "+
			"this spec has no records. "+leftoverAdvice)
	default:
		r.warnOfCount(int64(leftovers), "result", "The sink has %s of windows or groups for which this spec has no "+
			"records. "+leftoverAdvice)
	}
}

// warnOfRejectedLeftovers says that n results were kept because of rejected records.
func (r *reporter) warnOfRejectedLeftovers(n int) {
	if n == 0 {
		return
	}
	orLater := ""
	if keepsAfterBadRecords(r.plan) {
		orLater = " or within max_gap after a bad one"
	}
	r.warnOfCount(int64(n), "result", "The sink has %s that this spec does not yield, in windows with rejected records"+orLater+". "+
		"Such results are kept and may be right, because their own records may be among those that could not be read, "+
		"or that max_groups or max_future has refused. Correct the spec so that it accepts these records, leave them "+
		"out with where, or list those that cannot be read in source.dismiss. "+
		"If the same records were rejected before, run the backfill again with --complete-from.")
}
