package backfill

import (
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file accounts for what became of each computed result. At the end of a backfill, it completes the Report, and
// warns of what the backfill could not do.
//
// The engine computes more than was requested in two cases. If the plan hands the last sample of each series from
// window to window (plan.Carries), it computes a lead-in of windows before the range. With session windows, it computes
// all sessions that could overlap the range. A result is doubtful if retention may have removed earlier samples of one
// of its counters, and it is withheld if writing it could then do harm (lookback.go). The scan is the first of the two
// readings of the source. The mode Elsewhere is a backfill with --sink, which does not write to the live sink.

// accountFor notes what became of one result of a commit that has succeeded, whether it was written or left out.
// wouldHarm says that it was left out because a lower count shows that the source has lost records. Under --only-missing,
// it says that the sink may have the records of its window in other results. isWorse says that the reason is the total
// of its window (totals.go), and harm that it is an edit of a table (reviseedits.go).
//
// It also removes the result from c.inSink, where only the results remain that this run has not computed.
func (c *Client) accountFor(r *stream.Result, wouldHarm, isWorse bool, harm editHarm) {
	if c.job.isLeadIn(r) {
		return
	}
	id := c.job.sinkID(r)
	if !c.job.isRequested(r) { // Only a session gets here.
		if c.job.sessionMayBeIncomplete(r) {
			c.skippedIncompleteSessions = true
		}
		c.forgetComputed(r)
		return
	}
	c.groups.forget(id)
	c.computedResults++
	c.computedRecords += r.Count

	// existing says what the version in the sink was computed from. sinkNeeds says whether the mode wants the result
	// there, and writesToSink also requires that it is not withheld.
	existing, isInSink := c.inSink.lookUp(id)
	switch {
	case c.job.hasLeftoverInputs(r):
		c.holdWindow(r.Sink, engine.Gap{From: r.Start, To: r.End})
		if !isInSink {
			c.computedResults-- // Otherwise the report would take the result as present in the sink.
		}
	case harm != noEditHarm:
		c.noteEditHarm(r, harm)
	case isWorse:
		c.worseWindows.add(r)
		if !isInSink {
			c.computedResults-- // Otherwise the report would take the result as present in the sink.
		}
	case wouldHarm && c.isKeptForRanks(r):
		c.windowsWithKeptRanks = c.windowsWithKeptRanks.With(engine.Gap{From: r.Start, To: r.End})
		if !isInSink {
			c.computedResults-- // Otherwise the report would take the result as present in the sink.
		}
	case c.isNewWinner(r) && (c.job.request.Mode != Overwrite || wouldHarm):
		c.windowsRankedBefore = c.windowsRankedBefore.With(engine.Gap{From: r.Start, To: r.End})
		c.computedResults-- // Otherwise the report would take the result as present in the sink.
	case wouldHarm && c.job.request.Mode == OnlyMissing:
		if !isInSink {
			c.windowsInConflict = c.windowsInConflict.With(engine.Gap{From: r.Start, To: r.End})
			c.computedResults-- // Otherwise the report would take the result as present in the sink.
		}
	case wouldHarm && c.job.request.Mode == Overwrite && c.sameSpecCountedMore(r):
		c.windowsCountedBefore = c.windowsCountedBefore.With(engine.Gap{From: r.Start, To: r.End})
	case wouldHarm && c.job.request.Mode == revising && c.job.replacedRecordsIn(r) > 0:
		c.windowsToWithdraw = c.windowsToWithdraw.With(engine.Gap{From: r.Start, To: r.End})
	case wouldHarm:
		c.windowsWithTooFew = c.windowsWithTooFew.With(engine.Gap{From: r.Start, To: r.End})
	case c.sinkNeeds(r, existing, isInSink) && c.job.withholds(r, isInSink || c.isRanked(r)):
		c.withheld.add(r)
		if !isInSink {
			// The report takes each computed result that was not written as present in the sink, and this one is not.
			c.computedResults--
		}
	case !isInSink:
		// The result has filled a gap.
		if c.job.isDoubtful(r) {
			c.guessed.add(r)
		}
	case c.writesToSink(r):
		c.report.Replaced++
		c.countRedated(id, r)
		// A revision can have more records than the sink's version. Inputs that an earlier stage has replaced or
		// withdrawn explain a lower count.
		hasFewer := r.Count < existing.Count || c.hasFewerRecords(r)
		if hasFewer && c.job.replacedRecordsIn(r) == 0 {
			c.report.Fewer++
		}
	case c.job.request.Mode == Elsewhere && !c.job.isCoveredBy(r, existing):
		// An earlier backfill wrote this result before some of its records came, and this mode replaces nothing.
		c.outdatedResults++
	}
	c.forgetComputed(r)
	c.extendReportedRange(r)
}

// extendReportedRange widens the From and To of the report to include the window of a result.
func (c *Client) extendReportedRange(r *stream.Result) {
	start := time.Unix(0, r.Start).UTC()
	if c.report.From.IsZero() || start.Before(c.report.From) {
		c.report.From = start
	}
	end := time.Unix(0, r.End).UTC()
	if end.After(c.report.To) {
		c.report.To = end
	}
}

// Finish completes the report after the worker has finished, and warns of what the backfill could not do.
func (c *Client) Finish(w *engine.Worker) {
	j := c.job
	var totals engine.Counts
	for _, counts := range w.Totals() {
		totals.Add(counts)
	}
	outcomes := totals.Records() // These count records, rather than the rows of which a record can have several.

	c.holdWindowsWithLeftovers()
	j.Handover.addBackfilled(j.Sinks())

	c.report.Sinks = j.Sinks()
	c.report.Records = outcomes.Aggregated
	// Written includes what earlier attempts of this backfill wrote, so these results do not count as present.
	c.report.Present = max(c.computedResults-c.report.Written, 0)
	// The scan and the engine have seen many of the same bad records, so their numbers are not added.
	c.report.Bad = max(j.badRecords, outcomes.Bad)
	if c.report.From.IsZero() && c.leftOutResults > 0 {
		c.report.LeftOut = "no result in the range passes having or top"
	}
	if c.report.From.IsZero() && c.windowsWithLeftovers != (engine.Gap{}) {
		c.report.LeftOut = "an earlier stage has leftover results in the range"
	}
	if j.leavesAllToLive() {
		c.report.LeftOut = "the live pipeline has not closed the windows yet, and will write them"
	}

	// With sessions or a lead-in, the engine's number includes records of windows that were not requested. The sum of
	// the results' counts does not. But that sum is of no use for hopping windows, where a record is in several
	// results.
	window := j.Plan.Spec.Window
	isTumblingWithLeadIn := planner.Open(j.Plan).Carries && window.Advance == window.Size
	if j.hasSessionWindows() || isTumblingWithLeadIn {
		c.report.Records = c.computedRecords
	}

	c.logWarnings(w, outcomes.Late+outcomes.LatePartial)
}

// logWarnings gives the warnings at the end of a backfill. lateRecords is the number of records that the engine has
// found late for some or all of their windows.
func (c *Client) logWarnings(w *engine.Worker, lateRecords int64) {
	j := c.job
	if c.report.Bad > 0 {
		j.warnOfCount(c.report.Bad, "record", "The backfill has skipped %s that could not be used, possibly from outside "+
			"the requested range. The example shows what was wrong. Backfills do not write to the dead-letter topic.",
			"example", c.firstBadReason)
	}
	c.warnOfDoubts()
	c.reportWarnedResults()
	c.warnOfLeftoverInputs()
	c.warnOfWorseWindows()
	c.warnOfFewer()
	c.warnOfConflicts()
	c.warnOfRankings()
	c.warnOfRedated()
	j.warnOfMissedDuplicates(w)
	for _, f := range slices.Concat(engine.TakeUnexpected(w), engine.MissWarnings(w)) {
		j.Log.Warn(f.Message+" Some of these records may be from outside the requested range.", "code", string(f.Code))
	}
	if c.skippedIncompleteSessions {
		j.Log.Warn("Some sessions are left out, because retention may have removed their first records.")
	}
	// Windows wait for every record whose event time the scan has seen. So a record can only be late if the scan could
	// not decode it and the second reading could.
	if lateRecords > 0 {
		j.warnOfCount(lateRecords, "record", "The results lack %s that the first scan of the source could not decode. "+
			"Run the backfill again"+j.overwriteHint()+".")
	}
	// j.unscanned has the ends of the logs that --max-lateness has cut off.
	if len(j.unscanned) > 0 && c.report.Replaced > 0 {
		j.Log.Warn("Records that came after --max-lateness are missing in the new results, even if the old results had " +
			"them. To be sure, run the backfill again without that flag.")
	}
	if c.outdatedResults > 0 {
		j.warnOfCount(c.outdatedResults, "result", "The sink keeps %s that an earlier backfill wrote, although more "+
			"records have arrived since, or their warnings have changed. To get current results, choose another --sink.")
	}
	c.warnOfLeftovers()
	hasChangedLiveSink := c.report.Written+c.report.Withdrawn+c.markedResults > 0 && j.request.Mode != Elsewhere
	if hasChangedLiveSink {
		j.warnOfStages()
		j.warnOfCarry()
	}
}

// leavesAllToLive reports whether no partition has a window to compute because the live pipeline has not committed the
// windows yet. Retention can empty the ranges too, but if it had emptied all of them, the scan would have failed.
func (j *Job) leavesAllToLive() bool {
	for _, p := range j.partitions {
		if !p.windows.isEmpty() {
			return false
		}
	}
	return len(j.partitions) > 0
}

// overwriteHint returns the end of an advice to run the backfill again. It names --overwrite, unless that was given.
func (j *Job) overwriteHint() string {
	if j.request.Mode == Overwrite {
		return ""
	}
	return " with --overwrite"
}

// warnOfStages warns of each loaded pipeline that reads one of the job's sinks, since such a pipeline does not repair
// itself. It finds only sources that name a sink exactly, not those that match it by a pattern.
func (j *Job) warnOfStages() {
	isOurSink := func(topic string) bool { return slices.Contains(j.Sinks(), topic) }
	for _, other := range j.Known.Writers { // Writers are the plans of all loaded pipelines.
		if !slices.ContainsFunc(other.Exact(), isOurSink) {
			continue
		}
		advice := "Backfill that pipeline with --overwrite when those windows have closed."
		if slices.Contains(j.Handover.Pipelines, other.Spec.Identity()) {
			advice = "This command backfills that pipeline too. If it still has some of these windows open, backfill it " +
				"again when they have closed."
		}
		j.Log.Warn("Pipeline "+other.Spec.Name+" reads these results. They are late for its closed windows, and its open "+
			"windows do not take in results that were replaced, added or withdrawn. "+advice, "reader", other.Spec.Name)
	}
}

// warnOfWindows logs a warning about a range of windows. format has a verb for each end of the range.
func (j *Job) warnOfWindows(windows engine.Gap, format string) {
	from := cluster.Moment(windows.From)
	to := cluster.Moment(windows.To)
	j.Log.Warn(fmt.Sprintf(format, from, to), "from", from, "to", to)
}

// warnOfCount logs a warning about n records or results, as noun says. format has a verb for the number and its noun.
func (j *Job) warnOfCount(n int64, noun, format string, attrs ...any) {
	j.Log.Warn(fmt.Sprintf(format, words.Plural(n, noun)), append([]any{noun + "s", n}, attrs...)...)
}
