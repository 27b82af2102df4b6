package backfill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file completes the Report at the end of a backfill, and warns of what the backfill could not do. keptwarnings.go
// has the warnings about the stored results that it has kept.
//
// The engine computes more than was requested in two cases. If the plan hands the last sample of each series from
// window to window (plan.Carries), it computes a lead-in of windows before the range. With session windows, it computes
// all sessions that could overlap the range. The scan is the first of the two readings of the source.

// reporter tells the user about a backfill whose worker has finished.
type reporter struct {
	task    *task
	plan    *planner.Plan
	account *account // what has become of the results (account.go)

	// These are from the scan.
	windows           *coverage
	badRecords        int64  // how many of the scanned records cannot be used
	isCutShort        bool   // --max-lateness has kept the ends of some logs from being scanned
	dedupIncomplete   bool   // retention may have removed rows which the first records of the windows repeat
	predecessorAdvice string // how to withdraw what an earlier stage has written under former ids, or ""
}

func (j *Job) newReporter(account *account) *reporter {
	return &reporter{
		task:              j.task,
		plan:              j.task.Plan,
		account:           account,
		windows:           j.layout.windows,
		badRecords:        j.found.bad.count,
		isCutShort:        j.isCutShort(),
		dedupIncomplete:   j.layout.omitted.dedupIncomplete,
		predecessorAdvice: j.found.inputs.predecessorAdvice(),
	}
}

// finish completes the report, and warns of what the backfill could not do.
func (r *reporter) finish(w *engine.Worker) {
	var totals engine.Counts
	for _, counts := range w.Totals() {
		totals.Add(counts)
	}
	outcomes := totals.Records() // These count records, rather than the rows of which a record can have several.

	report := r.account.report
	report.Sinks = r.task.sinks()
	report.Records = outcomes.Aggregated
	// Written includes what earlier attempts of this backfill wrote, so these results do not count as present.
	report.Present = max(r.account.computedResults-report.Written, 0)
	// The scan and the engine have seen many of the same bad records, so their numbers are not added.
	report.Bad = max(r.badRecords, outcomes.Bad)
	if report.From.IsZero() && r.account.leftOutResults > 0 {
		report.LeftOut = "no result in the range passes having or top"
	}
	if report.From.IsZero() && r.account.keptWindows[decision.LeftoverInputs] != (engine.Gap{}) {
		report.LeftOut = "an earlier stage has leftover results in the range"
	}
	// Retention can empty the ranges too, but if it had emptied all of them, the scan would have failed.
	if r.windows.isAllEmpty() {
		report.LeftOut = "the live pipeline has not closed the windows yet, and will write them"
	}

	// With sessions or a lead-in, the engine's number includes records of windows that were not requested. The sum of
	// the results' counts does not. But that sum is of no use for hopping windows, where a record is in several
	// results.
	window := r.plan.Spec.Window
	isTumblingWithLeadIn := r.plan.Carries && window.Advance == window.Size
	if r.windows.hasSessionWindows() || isTumblingWithLeadIn {
		report.Records = r.account.computedRecords
	}

	r.logWarnings(w, outcomes.Late+outcomes.LatePartial)
}

// logWarnings gives the warnings at the end of a backfill. lateRecords is the number of records that the engine has
// found late for some or all of their windows.
func (r *reporter) logWarnings(w *engine.Worker, lateRecords int64) {
	report := r.account.report
	if report.Bad > 0 {
		r.warnOfCount(report.Bad, "record", "The backfill has skipped %s that could not be used, possibly from outside "+
			"the requested range. The example shows what was wrong. Backfills do not write to the dead-letter topic.",
			"example", r.account.firstBadReason)
	}
	r.warnOfDoubts()
	r.reportWarnedResults()
	r.warnOfLeftoverInputs()
	r.warnOfWorseWindows()
	r.warnOfFewer()
	r.warnOfConflicts()
	r.warnOfRankings()
	r.warnOfRedated()
	r.warnOfMissedDuplicates(w)
	for _, f := range slices.Concat(w.TakeUnexpected(), w.MissWarnings()) {
		r.task.Log.Warn(f.Message+" Some of these records may be from outside the requested range.", "code", string(f.Code))
	}
	if r.account.skippedIncompleteSessions {
		r.task.Log.Warn("Some sessions are left out, because retention may have removed their first records.")
	}
	// Windows wait for every record whose event time the scan has seen. So a record can only be late if the scan could
	// not decode it and the second reading could.
	if lateRecords > 0 {
		r.warnOfCount(lateRecords, "record", "The results lack %s that the first scan of the source could not decode. "+
			"Run the backfill again"+r.overwriteHint()+".")
	}
	if r.isCutShort && report.Replaced > 0 {
		r.task.Log.Warn("Records that came after --max-lateness are missing in the new results, even if the old results had " +
			"them. To be sure, run the backfill again without that flag.")
	}
	if r.account.outdatedResults > 0 {
		r.warnOfCount(r.account.outdatedResults, "result", "The sink keeps %s that an earlier backfill wrote, although more "+
			"records have arrived since, or their warnings have changed. To get current results, choose another --sink.")
	}
	r.warnOfLeftovers()
	hasChangedLiveSink := report.Written+report.Withdrawn+r.account.markedResults > 0 && r.task.traits.usesLiveSink
	if hasChangedLiveSink {
		r.warnOfStages()
		r.warnOfCarry()
	}
}

// overwriteHint returns the end of an advice to run the backfill again. It names --overwrite, unless that was given.
func (r *reporter) overwriteHint() string {
	if r.task.traits.replaces {
		return ""
	}
	return " with --overwrite"
}

// warnOfStages warns of each loaded pipeline that reads one of the run's sinks, since such a pipeline does not repair
// itself. It finds only sources that name a sink exactly, not those that match it by a pattern.
func (r *reporter) warnOfStages() {
	isOurSink := func(topic string) bool { return slices.Contains(r.task.sinks(), topic) }
	for _, other := range r.task.Known.Writers { // Writers are the plans of all loaded pipelines.
		if !slices.ContainsFunc(other.Exact(), isOurSink) {
			continue
		}
		advice := "Backfill that pipeline with --overwrite when those windows have closed."
		if slices.Contains(r.task.Handover.Pipelines, other.Spec.Identity()) {
			advice = "This command backfills that pipeline too. If it still has some of these windows open, backfill it " +
				"again when they have closed."
		}
		r.task.Log.Warn("Pipeline "+other.Spec.Name+" reads these results. They are late for its closed windows, and its open "+
			"windows do not take in results that were replaced, added or withdrawn. "+advice, "reader", other.Spec.Name)
	}
}

// warnOfWindows logs a warning about a range of windows. format has a verb for each end of the range.
func (r *reporter) warnOfWindows(windows engine.Gap, format string) {
	from := cluster.Moment(windows.From)
	to := cluster.Moment(windows.To)
	r.task.Log.Warn(fmt.Sprintf(format, from, to), "from", from, "to", to)
}

// warnOfCount logs a warning about n records or results, as noun says. format has a verb for the number and its noun.
func (r *reporter) warnOfCount(n int64, noun, format string, attrs ...any) {
	r.task.Log.Warn(fmt.Sprintf(format, words.Plural(n, noun)), append([]any{noun + "s", n}, attrs...)...)
}

// reportWarnedResults tells the user that some of the written or identical results carry warnings.
func (r *reporter) reportWarnedResults() {
	w := r.account.warned
	if w.count == 0 {
		return
	}
	codes := w.warnings.Codes()
	message := "The backfill has computed " + words.Plural(w.count, "result") + " between %s and %s with the " +
		words.Noun(len(codes), "warning") + " " + strings.Join(codes, ", ") + "."
	if w.warnings.Has(stream.StartEstimated) {
		message += " Only an estimate says that these windows are complete, because the source has lost records or " +
			"because it is not known where an earlier stage began. If you know from when the source has all its records, " +
			"run the backfill again" + r.overwriteHint() + " and give that time with --complete-from."
	}
	r.warnOfWindows(w.times, message)
}

// warnOfDoubts warns of the doubtful results that were withheld, and of those that were written all the same.
func (r *reporter) warnOfDoubts() {
	const cause = "Some series begin or first change in these windows, and retention may have removed their earlier " +
		"samples. "
	if r.account.withheld.results > 0 {
		r.warnOfCount(r.account.withheld.results, "result", cause+"The backfill has therefore left out %s of these series, "+
			"and the sink keeps what it has.", "example_key", r.account.withheld.exampleKey)
	}
	if r.account.guessed.results > 0 {
		r.warnOfCount(r.account.guessed.results, "result", cause+"The backfill has written %s of these series, which may "+
			"differ from those of a live pipeline.", "example_key", r.account.guessed.exampleKey)
	}
}

// warnOfRedated warns of the results that have replaced one which was written under another sink.time.
func (r *reporter) warnOfRedated() {
	if r.account.redatedResults > 0 {
		r.warnOfCount(r.account.redatedResults, "result", "The backfill has replaced %s from before a change of sink.time. "+
			"A database that upserts by time now has two rows for each of them, so delete the old rows there.")
	}
}

// warnOfMissedDuplicates warns if duplicates may have been counted: because the rows that they repeat are gone, or
// because rows were too far behind the event time of their partition to be checked. w is the worker that has finished.
func (r *reporter) warnOfMissedDuplicates(w *engine.Worker) {
	if r.dedupIncomplete {
		r.task.Log.Warn("The first windows may count duplicates, because retention may have removed the earlier records that " +
			"deduplication compares them with.")
	}
	unchecked := w.UncheckedRows()
	if unchecked.Rows > 0 {
		message, advice := status.ExplainUnchecked(unchecked)
		r.task.Log.Warn("Some "+message+".", "rows", unchecked.Rows, "advice", advice)
	}
}

// warnOfCarry warns of what a backfill cannot repair in the live sink. If the live pipeline missed the last samples of
// the range, it has put their growth into its next result, which the backfill does not replace. That growth is then
// in two results.
func (r *reporter) warnOfCarry() {
	// plan.Carries is also set for window.empty alone, which has no growth to warn of. The carried functions are those
	// that depend on earlier windows. They include gauges and held values, though only growth can count twice.
	followsSeries := len(r.plan.CarriedFunctions()) > 0
	if followsSeries {
		r.task.Log.Warn("A counter may be counted twice at the end of this backfill. That happens only if its last samples in " +
			"this range came too late for the live pipeline, which then put their growth into its next result. To " +
			"avoid counting that growth twice, extend the backfill to the end of that result" + r.overwriteHint() + ".")
	}
}
