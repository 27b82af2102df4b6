package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps --overwrite from replacing a good window with a worse one, in a shard that has lost records. A shard
// is the set of partitions that are aggregated together.
//
// Say that a gateway uploads 20 readings of the 2nd to the 5th on the 7th, and that the log is later cut just before
// this upload. The log then seems to reach back to the 2nd. A backfill finds 5 records for the 3rd, whose results in the
// sink have 29. The spec selects the same rows as before, so only a loss can explain that, and the window is kept.
//
// A window is kept if its total count would fall, and either the live pipeline has written it with the present rows,
// groups and window size (its basis), or the new results would carry start-estimated. It is kept or replaced as a whole,
// because keeping only some groups would count a meter twice that has moved between them.
//
// Times are nanoseconds since the epoch.

// windowTotals has the sum of the counts of the last results of each window in some topics.
type windowTotals map[totalsKey]windowTotal

// totalsKey identifies a window of one shard in one topic.
type totalsKey struct {
	id    resultID // without a key
	shard string   // the partition under shard: partition, and otherwise ""
}

// windowTotal is a number of records.
type windowTotal struct {
	all        int64 // in all results of the window
	ofThisSpec int64 // in those that a backfill or a revision run has computed with the spec of this job
}

// replace notes that a result of a window has a new last version. previous is zero if it had none.
func (totals windowTotals) replace(j *Job, window totalsKey, previous, next provenance) {
	total := totals[window]
	total.all += next.Count - previous.Count
	if previous.SpecVersion == j.specVersion {
		total.ofThisSpec -= previous.Count
	}
	if next.SpecVersion == j.specVersion {
		total.ofThisSpec += next.Count
	}
	totals[window] = total
}

// existingTotal returns how many records a window has had, given its totals in the sink and in the updates topic.
//
// If a backfill of this spec has rewritten a window of another basis, the other results are leftovers of earlier groups,
// whose records would count twice. Only the sink shows that. In the updates topic, a revision replaces single groups and
// the others stay valid. So does --only-missing in a window with the same basis.
func existingTotal(inSink, inUpdates windowTotal, hasSameBasis bool) int64 {
	isOfSeveralSpecs := 0 < inSink.ofThisSpec && inSink.ofThisSpec < inSink.all
	if isOfSeveralSpecs && !hasSameBasis {
		return max(inSink.ofThisSpec, inUpdates.ofThisSpec)
	}
	return max(inSink.all, inUpdates.all)
}

// totalsKeyOf returns the window of a result. shard is the partition that the result names, if any.
func (j *Job) totalsKeyOf(id stream.ResultID, shard string) totalsKey {
	if !planner.Open(j.Plan).ByPartition() {
		shard = ""
	}
	return totalsKey{id: j.windowID(id), shard: shard}
}

// comparesTotals reports whether the job applies the rule of this file. With having or top, a total can fall because
// other groups are selected.
func (j *Job) comparesTotals() bool {
	return j.request.Mode == Overwrite && !planner.Open(j.Plan).LeavesOutResults()
}

// distrustsLowerTotal reports whether a loss of records is the likely reason if the window of a result has a lower
// total than before.
func (j *Job) distrustsLowerTotal(r *stream.Result) bool {
	isVouchedFor := j.Known.CompleteFrom != nil && r.Start >= *j.Known.CompleteFrom
	// A second stage can lose records rightly, if the first one has replaced some results and the filter drops the new.
	if !j.comparesTotals() || isVouchedFor || j.replacedRecordsIn(r) > 0 {
		return false
	}
	for _, windows := range j.rangesOf(r) {
		hasSameBasis := r.End > windows.sameBasisAfter
		mayLackRecords := windows.hasLostRecords || len(j.unscanned) > 0 // --max-lateness cuts off the ends of logs.
		if mayLackRecords && (hasSameBasis || r.Start < windows.estimatedBefore) {
			return true
		}
	}
	return false
}

// isWorseWindow reports whether the rule of this file keeps the existing results of a window. window has the new results
// of all its groups.
func (c *Client) isWorseWindow(window []stream.Result) bool {
	first := &window[0]
	if !c.job.distrustsLowerTotal(first) {
		return false
	}
	var newTotal, totalOfSameGroups int64
	for i := range window {
		newTotal += window[i].Count
		lastCount, _ := c.lastCount(&window[i])
		totalOfSameGroups += lastCount
	}
	inSink := c.totals[c.job.totalsKeyOf(stream.IDOf(first), first.Shard)]
	hasSameBasis := slices.ContainsFunc(c.job.rangesOf(first), func(w *windowRange) bool { return first.End > w.sameBasisAfter })
	return newTotal < max(totalOfSameGroups, existingTotal(inSink, c.versions.totalOf(first), hasSameBasis))
}

// keptWindows describes the windows that the rule of this file has kept.
type keptWindows struct {
	times engine.Gap // from the start of the first one to the end of the last
	// closesMillis has the time at which each closes. Their results are no leftovers, even if this run has not yielded
	// them.
	closesMillis map[int64]bool
}

// add notes a result of a window that is kept.
func (k *keptWindows) add(r *stream.Result) {
	if k.closesMillis == nil {
		k.closesMillis = map[int64]bool{}
	}
	k.times = k.times.With(engine.Gap{From: r.Start, To: r.End})
	k.closesMillis[stream.IDOf(r).Closes] = true
}

// warnOfWorseWindows says which windows were kept.
func (c *Client) warnOfWorseWindows() {
	kept := c.worseWindows
	if len(kept.closesMillis) == 0 {
		return
	}
	count := len(kept.closesMillis)
	found := "The backfill has found fewer records for " + words.Plural(count, "window") + " between %s and %s than the " +
		"existing results have"
	if len(c.job.unscanned) > 0 {
		c.job.warnOfWindows(kept.times, found+". These results are kept, because --max-lateness may have left records out. "+
			"Run the backfill again without that flag.")
		return
	}
	c.job.warnOfWindows(kept.times, found+", and retention or a deletion has removed records from the source. These results "+
		"are kept and may be right. If the source is complete from there on, run the backfill again with "+
		"`--complete-from %[1]s`.")
}
