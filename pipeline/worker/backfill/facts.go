package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file translates what a scan of the source has found into the facts of package decision, which decides what becomes
// of each result. The facts about stored results are added by judge.go and absences.go.
//
// A shard is the set of partitions that are aggregated together, and has its own windowRange. An earlier stage is a
// pipeline whose sink this one reads, and its results are the inputs. Times are nanoseconds since the epoch.
//
// If a log of the shard has lost records, its windowRange has hasLostRecords, and the windows that begin before its
// estimatedBefore carry start-estimated. A window has the same basis if the live pipeline has written it with the present
// rows, groups and size. anyRange asks the shards that a result may belong to, which is usually one.

// scanFacts answers questions about the windows of a run. It never changes.
type scanFacts struct {
	run         decision.Run
	plan        *planner.Plan
	windows     *coverage
	inputs      *stageInputs
	doubts      sampleDoubts
	vouchedFrom *int64 // the time of --complete-from, or nil
	isCutShort  bool   // --max-lateness has kept the ends of some logs from being scanned
}

func (j *Job) scanFacts() *scanFacts {
	return &scanFacts{
		run:         factsOfRun(j.task),
		plan:        j.task.Plan,
		windows:     j.layout.windows,
		inputs:      &j.found.inputs,
		doubts:      j.found.doubts,
		vouchedFrom: j.task.Known.CompleteFrom,
		isCutShort:  j.isCutShort(),
	}
}

func factsOfRun(t *task) decision.Run {
	plan := t.Plan
	groupsByTable := func(source *planner.Source) bool {
		return slices.ContainsFunc(source.Lookups, func(l *planner.Lookup) bool { return l.InGroups })
	}
	return decision.Run{
		Mode:               t.traits.rules,
		SpecVersion:        t.specVersion,
		Withdraws:          t.request.Withdraw,
		HasUpdates:         plan.Spec.Updates.Enabled(),
		Filters:            plan.LeavesOutResults(),
		WritesRanks:        plan.RankField() != "",
		CountsFromZero:     plan.Spec.Baseline == spec.BaselineZero,
		ByPartition:        plan.ByPartition(),
		ShardsByKey:        plan.ShardsByKey(),
		GroupsByTable:      slices.ContainsFunc(plan.Sources, groupsByTable),
		TablesPlaceRecords: plan.DatedTablesPlaceRecords(),
	}
}

// windowOf returns what the scan shows about the window of a result, whether that is a computed or a stored one.
func (f *scanFacts) windowOf(r *stream.Result) decision.Window {
	mayHaveShrunk := func(w *windowRange) bool {
		mayLackRecords := w.hasLostRecords || f.isCutShort
		isEstimated := r.Start < w.estimatedBefore
		return mayLackRecords && (w.hasSameBasis(r.End) || isEstimated)
	}
	return decision.Window{
		HasLeftoverInputs: f.inputs.hasLeftoversIn(r),
		HasReplacedInputs: f.inputs.replacedIn(f.plan, r) > 0,
		IsVouchedFor:      f.vouchedFrom != nil && r.Start >= *f.vouchedFrom,
		MayHaveShrunk:     f.windows.anyRange(r, mayHaveShrunk),
	}
}

// absenceOf returns what the scan shows about a stored result, in case the run does not yield it.
func (f *scanFacts) absenceOf(r *stream.Result) decision.Absence {
	hasNoShard := len(f.windows.rangesOf(r)) == 0
	isLeftOut := f.windows.anyRange(r, func(w *windowRange) bool { return f.windows.leavesOut(w, r) })
	isEstimated := f.windows.anyRange(r, func(w *windowRange) bool { return r.Start < w.estimatedBefore })
	return decision.Absence{
		// isRequested is false only for a session that begins after the request, or may have lost its first records.
		IsOutsideRange: hasNoShard || isLeftOut || !f.windows.isRequested(r),
		IsAtStartOfLog: isEstimated || f.windows.isInOrBeforeFirstWindow(r),
	}
}

// excuseFor says why a stored result may be right even if the run does not yield it, as far as that follows from the
// records which the source has. It is None if there is no such reason.
func (f *scanFacts) excuseFor(r *stream.Result) decision.Reason {
	window := f.windowOf(r)
	window.HasLeftoverInputs = false // They keep the window from being written, but say nothing about missing records.
	result := decision.Result{InSink: decision.Stored{Exists: true}, IsDoubtful: f.doubts.concern(r), Absence: f.absenceOf(r)}
	return decision.Decide(&f.run, &window, &result).Excuse
}

// formerOf describes the result that the sink has for the key and the window of r from before the present shards
// (movedkeys.go).
func (f *scanFacts) formerOf(sink *sinkContents, r *stream.Result) decision.Former {
	former, stands := sink.standingFormer(r)
	if !stands || r.Shard == "" { // A stored result that names no shard is the former one itself.
		return decision.Former{}
	}
	// A shard may be unable to supply its part whenever a backfill could not withdraw a result that names no shard.
	ofAnyShard := *r
	ofAnyShard.Shard = ""
	mayLackShard := f.excuseFor(&ofAnyShard) != decision.None
	return decision.Former{Stands: true, Count: former.last.Count, HasMoved: former.hasMoved, MayLackShard: mayLackShard}
}
