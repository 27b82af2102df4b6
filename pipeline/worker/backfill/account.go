package backfill

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file accounts for what became of each computed result, by the reason of its decision. The Report of a backfill
// and its warnings are made from that account (report.go), and so is the outcome of a revision run.
//
// An earlier stage is a pipeline whose sink this one reads, and a leftover is a result that its spec no longer yields.
// An engine.Gap of windows goes from the start of the first one to the end of the last, and is zero if there is none.

// account adds up the commits of one Client that have succeeded.
type account struct {
	report   *Report // the caller's, which can outlast the Client
	windows  *coverage
	handover *Handover // It is nil in a revision run.

	computedResults int64 // the requested results, whether they were written or in the sink already
	computedRecords int64 // the sum of the counts of all requested results
	leftOutResults  int   // the results that having or top has left out
	outdatedResults int64 // the results in a --sink that stay, although they are no longer current
	redatedResults  int64 // the results that have replaced one with another sink.time
	warned          warnedResults

	// keptWindows has the windows in which results were not written, by the reason that has protected the stored ones.
	keptWindows map[decision.Reason]engine.Gap
	// worseWindows has the time at which each window closes that was kept for its total, in milliseconds since the epoch.
	worseWindows map[int64]bool
	withheld     doubtfulResults // results that may lack earlier samples of a counter, and were left out
	guessed      doubtfulResults // results that may lack such samples, and were written all the same

	skippedIncompleteSessions bool   // sessions were left out because retention may have removed records
	firstBadReason            string // why the first bad record cannot be used

	// These are set when the leftovers are settled.
	leftovers     leftoverCounts
	markedResults int64 // the kept results that were written again with a warning
}

func (j *Job) newAccount(report *Report) *account {
	return &account{
		report:         report,
		windows:        j.layout.windows,
		handover:       j.task.Handover,
		keptWindows:    map[decision.Reason]engine.Gap{},
		worseWindows:   map[int64]bool{},
		firstBadReason: j.found.bad.firstReason,
	}
}

// doubtfulResults counts doubtful results for a warning.
type doubtfulResults struct {
	results    int64
	exampleKey string // the record key of the first one
}

func (d *doubtfulResults) add(r *stream.Result) {
	d.results++
	if d.results == 1 {
		d.exampleKey = r.Key
	}
}

// warnedResults describes the results that a backfill has written with warnings, or would have written just as they are.
type warnedResults struct {
	count    int64
	warnings stream.Warnings
	times    engine.Gap // from the start of the first such window to the end of the last
}

// add counts a result if it has warnings.
func (w *warnedResults) add(r *stream.Result) {
	if r.Warnings == 0 {
		return
	}
	w.count++
	w.warnings |= r.Warnings
	w.times = w.times.With(engine.Gap{From: r.Start, To: r.End})
}

// noteCommit adds a commit, given the results that it has written to the sinks, how many it has written to updates
// topics, and how many having or top has left out.
func (a *account) noteCommit(written []stream.Result, revised, leftOut int) {
	a.report.Written += int64(len(written))
	a.report.Revised += int64(revised)
	a.leftOutResults += leftOut
	for i := range written {
		a.warned.add(&written[i])
	}
}

// noteUnrequested adds a session that was computed only because it could have overlapped the request.
func (a *account) noteUnrequested(r *stream.Result) {
	if a.windows.sessionMayBeIncomplete(r) {
		a.skippedIncompleteSessions = true
	}
}

// storedResult describes what the sink had of a computed result.
type storedResult struct {
	exists       bool
	hasOtherTime bool // it was written under another sink.time
}

// noteResult adds a requested result, given the reason why it was written to the sink or not.
func (a *account) noteResult(r *stream.Result, reason decision.Reason, stored storedResult) {
	a.computedRecords += r.Count
	a.extendReportedRange(r)
	// The report takes each of computedResults that was not written as present. That includes one which is kept for the
	// higher count of a version that only the updates topic has.
	staysMissing := reason.Protects() && !stored.exists && reason != decision.FewerRecords
	if !staysMissing {
		a.computedResults++
	}

	window := engine.Gap{From: r.Start, To: r.End}
	switch reason {
	case decision.Guessed:
		a.guessed.add(r)
	case decision.Differs, decision.DiffersWithFewer:
		a.report.Replaced++
		if reason == decision.DiffersWithFewer {
			a.report.Fewer++
		}
		if stored.hasOtherTime && r.Start < r.End { // A session with one record has the same time under all settings.
			a.redatedResults++
		}
	case decision.Identical:
		a.warned.add(r)
	case decision.Outdated:
		a.outdatedResults++
	case decision.LostSamples:
		a.withheld.add(r)
	case decision.LeftoverInputs:
		a.holdWindow(r.Sink, window)
	case decision.LowerTotal:
		a.noteKeptWindow(reason, window)
		a.worseWindows[r.ID().Closes] = true
	case decision.Conflict:
		if !stored.exists { // --only-missing would not have written the others anyway.
			a.noteKeptWindow(reason, window)
		}
	default:
		if reason.Protects() {
			a.noteKeptWindow(reason, window)
		}
	}
}

// noteKeptWindow notes that some result of a window was not written.
func (a *account) noteKeptWindow(reason decision.Reason, window engine.Gap) {
	a.keptWindows[reason] = a.keptWindows[reason].With(window)
}

// extendReportedRange widens the From and To of the report to include the window of a result.
func (a *account) extendReportedRange(r *stream.Result) {
	start := time.Unix(0, r.Start).UTC()
	if a.report.From.IsZero() || start.Before(a.report.From) {
		a.report.From = start
	}
	end := time.Unix(0, r.End).UTC()
	if end.After(a.report.To) {
		a.report.To = end
	}
}

// holdWindow notes that a window is left as it is for the leftovers of an earlier stage, and tells later stages so.
func (a *account) holdWindow(sink string, window engine.Gap) {
	a.noteKeptWindow(decision.LeftoverInputs, window)
	a.handover.addHeldWindow(sink, window)
}

// holdWindowsWithLeftovers calls holdWindow for all windows of the run that have a leftover among their inputs. The
// computed results do not show all of them, because having may reject the very value that a leftover has doubled.
func (a *account) holdWindowsWithLeftovers(inputs *stageInputs) {
	for sink, windows := range a.windows.bySink() {
		for _, eventTime := range slices.Compact(slices.Clone(inputs.leftoverTimes[sink])) {
			for _, window := range a.windows.windowsAround(eventTime, windows) {
				a.holdWindow(sink, window)
			}
		}
	}
}
