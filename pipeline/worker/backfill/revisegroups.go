package backfill

import (
	"maps"

	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file counts the stored groups of each window for a revision run. Such a run never withdraws a result, so it has
// to notice a group that it no longer yields, and then leaves the whole window alone (package decision).
//
// An updates topic is the companion of a sink that gets every version of a result. A shard is the set of partitions that
// are aggregated together, and a revision run computes only one.

// existingGroups says how many groups each window had at the start of a revision run, by resultID.closesMillis. A window
// is removed once the run has computed it.
type existingGroups struct {
	inSink, inUpdates map[int64]int
	// withMisses has the windows in which the last version of some group carries lookup-misses.
	withMisses map[int64]bool
}

// hadNoMisses reports whether a window had results, and none of them carried lookup-misses.
func (g existingGroups) hadNoMisses(closesMillis int64) bool {
	return g.inSink[closesMillis]+g.inUpdates[closesMillis] > 0 && !g.withMisses[closesMillis]
}

// countGroups counts the groups of the shard with the given partitions. Partial results, which were written while the
// window was open, do not count.
func countGroups(sink *sinkContents, updates *versions, shard []stream.Partition) existingGroups {
	groups := existingGroups{inSink: map[int64]int{}, inUpdates: map[int64]int{}, withMisses: map[int64]bool{}}
	for id, existing := range sink.inSink.all() {
		if !existing.isOfOtherShard && !sink.formers.byID[id].isReplaced {
			groups.inSink[id.closesMillis]++
		}
	}
	for id, last := range updates.last {
		if last.isComplete() && !last.isOfOtherShard && !updates.hasSuccessor(id, shard) {
			groups.inUpdates[id.closesMillis]++
			if last.warnings.Has(stream.LookupMisses) {
				groups.withMisses[id.closesMillis] = true
			}
		}
	}
	// The sink counts only for a window that was written before updates were turned on, since it has no revisions.
	for id, existing := range sink.inSink.all() {
		isLastVersion := groups.inUpdates[id.closesMillis] == 0 && !existing.isOfOtherShard
		if isLastVersion && existing.warnings.Has(stream.LookupMisses) {
			groups.withMisses[id.closesMillis] = true
		}
	}
	return groups
}

// hasSuccessor reports whether an id names no shard, and the shard with the given partitions has a version of the
// same result.
func (v *versions) hasSuccessor(id resultID, shard []stream.Partition) bool {
	if !v.last[id].isOfFormerShard {
		return false
	}
	for _, partition := range shard {
		if _, exists := v.last[id.inShard(partition.ShardName())]; exists {
			return true
		}
	}
	return false
}

// forget removes the window of a computed result.
func (g existingGroups) forget(id resultID) {
	delete(g.inSink, id.closesMillis)
	delete(g.inUpdates, id.closesMillis)
}

// revisionOf returns what a revision run has to know about the window of a result.
func (g existingGroups) revisionOf(windows *coverage, r *stream.Result) decision.Revision {
	closesMillis := r.ID().Closes
	revision := decision.Revision{GroupsInSink: g.inSink[closesMillis], GroupsInUpdates: g.inUpdates[closesMillis]}

	// The basis of a window is the rows, groups, window size and tables with which the live pipeline has written it. A
	// worker asks for no window that differs in the first three, so only a table can be what differs.
	hasOtherRows := func(w *windowRange) bool { return !w.hasSameBasis(r.End) }
	revision.PrecedesEdit = windows.plan.ReadsTables() && windows.anyRange(r, hasOtherRows)
	if revision.PrecedesEdit {
		// A default or an earlier miss would hide that a table has been pruned, so its first row is looked at too.
		gainsWarning := r.Warnings.Has(stream.LookupMisses) && g.hadNoMisses(closesMillis)
		revision.LosesLookups = gainsWarning || windows.plan.HasTableThatBeginsAfter(r.Start)
	}
	return revision
}

// remainingEnds returns the ends of the windows that have not been computed, in nanoseconds since the epoch.
func (g existingGroups) remainingEnds() (ends []int64) {
	remaining := maps.Clone(g.inSink)
	maps.Copy(remaining, g.inUpdates)
	for closesMillis := range remaining {
		ends = append(ends, closesMillis*1e6)
	}
	return ends
}
