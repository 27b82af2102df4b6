package backfill

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file gathers the facts about each computed result, and asks decision.Decide what becomes of it. Backfills,
// revision runs and dry runs all get their decisions here.
//
// An updates topic is the companion of a sink that gets every version of a result. A commit of the engine has all
// results of a window next to each other. Its Updates are empty if the run has no updates topics. Otherwise they have a
// copy of each of its Results at the same index, which is addressed to the updates topic and has a digest.

// judge knows what is stored of the windows of a run.
type judge struct {
	facts  *scanFacts
	marker marker
	ids    identifier
	out    *outputs

	// sink is what the sinks had at the start. Its inSink has the results that this run has not computed yet.
	sink     *sinkContents
	versions *versions      // the last version of each result in the updates topics
	groups   existingGroups // It is empty unless the run counts groups (revisegroups.go).

	decisions []decision.Decision // the result of decide, whose memory is used again for the next commit
}

// newJudge reads the sinks and the updates topics. comparison is nil unless the values of results are compared.
func (j *Job) newJudge(ctx context.Context, comparison *valueComparison) (*judge, error) {
	ids := newIdentifier(j.task)
	facts := j.scanFacts()
	out := &outputs{task: j.task, windows: j.layout.windows, ids: ids, partitionCounts: cluster.PartitionCounts{}, comparison: comparison}
	sink, err := readSinks(ctx, out, facts)
	if err != nil {
		return nil, err
	}
	versions, err := readVersions(ctx, out)
	if err != nil {
		return nil, err
	}
	var groups existingGroups
	if j.task.traits.countsGroups {
		groups = countGroups(sink, versions, slices.Collect(maps.Keys(j.layout.partitions)))
	}
	return &judge{facts: facts, marker: j.marker(), ids: ids, out: out, sink: sink, versions: versions, groups: groups}, nil
}

// decide returns the decision about each of the Results of a commit. The list is valid until the next call.
func (j *judge) decide(commit *engine.Commit) []decision.Decision {
	j.sink.inheritFormers(commit.Results)
	return j.decideWith(commit, compared{})
}

// decideWith is the part of decide that leaves j.sink as it is, and so can be repeated with what a comparison has found.
func (j *judge) decideWith(commit *engine.Commit, found compared) []decision.Decision {
	run := &j.facts.run
	j.decisions = j.decisions[:0]
	for first := 0; first < len(commit.Results); {
		results := leadingWindow(commit.Results[first:])
		end := first + len(results)

		window := j.windowFacts(results)
		if window.NeedsAllResults(run) {
			// The facts of each result are gathered twice rather than kept, since a window can have millions of groups.
			for i := first; i < end; i++ {
				result := j.resultFacts(commit, i, found)
				window.Add(run, &result)
			}
		}
		for i := first; i < end; i++ {
			result := j.resultFacts(commit, i, found)
			j.decisions = append(j.decisions, decision.Decide(run, &window, &result))
		}
		first = end
	}
	return j.decisions
}

// leadingWindow returns the results at the beginning of a list that have the same window, topic and shard as the first.
// The list must not be empty.
func leadingWindow(results []stream.Result) []stream.Result {
	first := &results[0]
	isInWindow := func(r *stream.Result) bool {
		return r.Start == first.Start && r.End == first.End && r.Sink == first.Sink && r.Shard == first.Shard
	}
	n := 1
	for n < len(results) && isInWindow(&results[n]) {
		n++
	}
	return results[:n]
}

// windowFacts returns the facts about a window, given the computed results of all its groups.
func (j *judge) windowFacts(results []stream.Result) decision.Window {
	first := &results[0]
	window := j.facts.windowOf(first)
	window.IsFirst = j.facts.windows.isInFirstWindow(first)
	window.Overlap = j.sink.conflicts.overlapOf(results)
	if len(j.sink.ranked) > 0 {
		window.Ranked = j.sink.ranked[j.ids.windowID(first.ID())]
	}
	if len(j.sink.storedResults) > 0 {
		window.StoredResults = j.sink.storedResults[j.ids.windowKeyOf(first)]
		window.MayOverlapOthers = !isWindowOfPlan(j.facts.plan, first) || j.sink.history.others.overlap(first, periodOf(first))
	}
	if window.GuardsTotal(&j.facts.run) { // No other window needs its total.
		hasSameBasis := j.facts.windows.anyRange(first, func(w *windowRange) bool { return w.hasSameBasis(first.End) })
		window.StoredTotal = existingTotal(j.sink.totals[j.ids.windowKeyOf(first)], j.versions.totalOf(first), hasSameBasis)
	}
	if j.out.task.traits.countsGroups {
		window.Revision = j.groups.revisionOf(j.facts.windows, first)
	}
	return window
}

// resultFacts returns the facts about the i-th result of a commit.
func (j *judge) resultFacts(commit *engine.Commit, i int, found compared) decision.Result {
	r := &commit.Results[i]
	result := decision.Result{
		Computed: decision.Computed{
			Exists:           true,
			IsLeadIn:         j.facts.windows.isLeadIn(r),
			IsOutsideRequest: !j.facts.windows.isRequested(r),
			Count:            r.Count,
			Warnings:         r.Warnings.Shown(),
		},
		IsDoubtful: j.facts.doubts.concern(r),
		Former:     j.facts.formerOf(j.sink, r),
	}

	id := j.ids.sinkID(r)
	if existing, isInSink := j.sink.inSink.lookUp(id); isInSink {
		result.InSink = existing.stored()
		result.InSink.HasOtherValues = found.hasOtherValues[id]
		result.InSink.IsIdentical = found.isIdentical[id]
	}
	if last := j.versions.lastOf(r); last != (version{}) {
		result.InUpdates = last.stored()
		result.InUpdates.IsPartial = !last.isComplete()
		if len(commit.Updates) > 0 {
			update := &commit.Updates[i]
			// A digest includes the warnings, which are compared by other rules.
			result.InUpdates.HasSameDigest = last.digest == digestWith(update, last.warnings)
			result.InUpdates.HasOtherValues = len(found.hasOtherValues) > 0 && found.hasOtherValues[j.ids.updateID(update)]
		}
	}

	// The changes can take a pass over all values, and are compared only with those of the same spec.
	specVersion := j.facts.run.SpecVersion
	if result.InSink.SpecVersion == specVersion || result.InUpdates.SpecVersion == specVersion {
		result.Computed.Changes = j.marker.changesOf(r)
	}
	return result
}

// digestWith returns the digest that a result for an updates topic would have with other warnings.
func digestWith(update *stream.Result, warnings stream.Warnings) uint64 {
	return update.Digest + warnings.Digest() - update.Warnings.Digest()
}

// addWindowWarnings adds the warnings that depend on the results of a commit, and has to be called before decide. A
// window gets start-estimated if some counter may lack earlier samples (lookback.go). It keeps future-records if the
// run may not have read the record that has caused that warning (future.go).
func (j *judge) addWindowWarnings(commit *engine.Commit) {
	if len(j.facts.doubts.byGroup) == 0 && len(j.sink.hadFutureRecords) == 0 {
		return
	}
	for first := 0; first < len(commit.Results); {
		window := leadingWindow(commit.Results[first:])
		var added stream.Warnings
		if slices.ContainsFunc(window, func(r stream.Result) bool { return j.facts.doubts.concern(&r) }) {
			added |= stream.StartEstimated
		}
		hadFutureRecords := j.sink.hadFutureRecords[j.ids.windowKeyOf(&window[0])] != 0
		if hadFutureRecords && j.facts.windows.mayMissFutureRecord(&window[0]) {
			added |= stream.FutureRecords
		}
		for i := first; i < first+len(window); i++ {
			commit.Results[i].Warnings |= added
			if len(commit.Updates) > 0 {
				update := &commit.Updates[i]
				update.Digest = digestWith(update, commit.Results[i].Warnings)
				update.Warnings = commit.Results[i].Warnings
			}
		}
		first += len(window)
	}
}

// decideEmptiedWindows is called when the worker of a revision run has finished. It calls note for each window that has
// results in a sink or in its updates topic, and of which the run has yielded none because its inputs were replaced, or a
// lookup table has moved its records. account.holdWindowsWithLeftovers finds the windows with leftover inputs, and those
// whose records the source may have lost are not reported.
func (j *judge) decideEmptiedWindows(sink string, note func(decision.Reason, engine.Gap)) {
	for _, end := range j.groups.remainingEnds() {
		r := &stream.Result{Sink: sink, Start: j.facts.plan.StartOf(end), End: end}
		window := j.facts.windowOf(r)
		window.Revision = j.groups.revisionOf(j.facts.windows, r)
		d := decision.Decide(&j.facts.run, &window, &decision.Result{})
		if reason := d.Updates.Reason; reason == decision.NeedsWithdrawal || reason == decision.MovesRecords {
			note(reason, engine.Gap{From: r.Start, To: r.End})
		}
	}
}
