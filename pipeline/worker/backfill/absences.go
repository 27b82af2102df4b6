package backfill

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file gathers the facts about a stored result that a run has not yielded, and asks decision.Decide what becomes of
// it. A backfill with --overwrite carries that decision out (settle.go), and a dry run reports its excuse.
//
// Some of the facts are about rejected records, which are those that are bad, too far ahead of the clock, or refused for
// their group. The warnings that a second stage inherits play no part here. Times are nanoseconds since the epoch.

// absences knows why a run whose worker has finished may have missed a stored result.
type absences struct {
	facts    *scanFacts
	sink     *sinkContents // Its inSink has only the results that the run has not yielded.
	outcomes *outcomes

	carryReach       int64 // the duration for which a sample can affect later windows
	hasRefusedGroups bool  // the engine has refused some record for its group
	// earlierTotals has, for each window with rejected records, the sum of its counts before the backfills of this spec.
	earlierTotals map[totalsKey]int64
}

// findAbsences is called when the worker w has finished. It reads the sinks again if records were rejected.
func findAbsences(ctx context.Context, j *judge, done *outcomes, carryReach int64, w *engine.Worker) (*absences, error) {
	a := &absences{
		facts:            j.facts,
		sink:             j.sink,
		outcomes:         done,
		carryReach:       carryReach,
		hasRefusedGroups: w.Losses()[engine.Grouping].Records > 0,
		earlierTotals:    map[totalsKey]int64{},
	}
	hasRejected := func(windows *windowRange) bool { return len(windows.rejected) > 0 }
	hasRejections := a.hasRefusedGroups || slices.ContainsFunc(a.facts.windows.shards, hasRejected)
	if a.sink.inSink.isEmpty() || !hasRejections {
		return a, nil
	}
	return a, a.readEarlierTotals(ctx, j.out)
}

// readEarlierTotals fills in a.earlierTotals. It leaves out what earlier backfills of this spec have written in place of
// the old results, so that repeating a backfill does not change the answer.
func (a *absences) readEarlierTotals(ctx context.Context, out *outputs) error {
	counts := map[resultID]int64{} // the highest count among the versions of each result
	return out.reread(ctx, a.sink.offsetsRead, &a.sink.withdrawn, a.sink.formerIDs, func(record *kgo.Record, r *stream.Result) {
		id := out.ids.idInSink(record)
		existing := out.provenanceOf(record)
		isLeft := a.sink.inSink.has(id)
		isEarlier := isLeft || existing.SpecVersion != a.facts.run.SpecVersion
		if isEarlier && existing.Count > counts[id] && a.rejectionsIn(r) != 0 {
			a.earlierTotals[out.ids.windowKeyOf(r)] += existing.Count - counts[id]
			counts[id] = existing.Count
		}
	})
}

// unyielded is what the caller of decide knows about a stored result.
type unyielded struct {
	inSink    decision.Stored // It is zero if only the updates topic has the result.
	inUpdates decision.Stored // It is needed only in that case.
	carried   stream.Warnings // the warnings with which the result was computed
	// hasLostSpans says that the topic of window.from no longer has its first records. Only a dry run finds that out,
	// since a backfill withdraws no spans.
	hasLostSpans bool
}

// decide returns the decision about a stored result, whose topic, key, shard and window are those of r.
func (a *absences) decide(r *stream.Result, stored unyielded) decision.Decision {
	windows := a.facts.windows
	period := periodOf(r)
	total := a.sink.ids.windowKeyOf(r)

	absence := a.facts.absenceOf(r)
	absence.IsInKeptWindow = a.outcomes.kept.overlap(r, period)
	absence.IsInEstimatedWindow = a.outcomes.estimated.overlap(r, period)
	absence.IsAtEdgeOfRange = windows.hasSessionWindows() && !windows.computesAllSessionsAround(r) && !a.outcomes.isInCurrentSession(r)
	absence.MayBeOfLostSpan = stored.hasLostSpans && !a.outcomes.current.overlap(r, period)
	absence.Rejections = a.rejectionsIn(r)
	absence.Carried = stored.carried
	absence.KeepsTotal = a.outcomes.totals[total] >= a.earlierTotals[total]

	window := a.facts.windowOf(r)
	return decision.Decide(&a.facts.run, &window, &decision.Result{
		InSink:     stored.inSink,
		InUpdates:  stored.inUpdates,
		IsDoubtful: a.facts.doubts.concern(r),
		Former:     a.facts.formerOf(a.sink, r),
		Absence:    absence,
	})
}

// rejectionsIn returns the warnings for the records that the run has rejected in the window of an existing result, or
// that may have been earlier samples of its series.
func (a *absences) rejectionsIn(r *stream.Result) stream.Warnings {
	gap := int64(a.facts.plan.Spec.Window.Session) // A session feels a record that is this far away.
	var found stream.Warnings
	for _, windows := range a.facts.windows.rangesOf(r) {
		found |= windows.rejected.Over(warned.Earlier(r.Start, gap), r.Closes())
		if keepsAfterBadRecords(a.facts.plan) {
			found |= windows.rejected.Over(warned.Earlier(r.Start, a.carryReach), r.Start) & stream.BadRecords
		}
	}

	// Only the engine finds the refused groups, and only results say where. So a window without any may have had some.
	hasResults := a.outcomes.current.overlap(r, periodOf(r))
	if a.hasRefusedGroups && (!hasResults || a.outcomes.crowded.overlap(r, periodOf(r))) {
		found |= stream.TooManyGroups
	}
	return found
}

// keepsAfterBadRecords reports whether a bad record also keeps the results of later windows. A missing sample changes the
// later values of its series, and having or top may then leave these out.
func keepsAfterBadRecords(plan *planner.Plan) bool {
	return plan.FollowsAcross && plan.LeavesOutResults()
}
