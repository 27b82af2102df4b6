package backfill

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file finds the windows in which a revision run no longer yields a group that has a result. A revision run never
// withdraws a result, so it leaves such a window alone.
//
// Say that a day has 240 for site S and 240 for site T, and that a backfill of the first stage moves the meter of T to S.
// Revising S to 480 would leave T standing, and the updates topic would add up to 720. Only a backfill with --withdraw
// can correct that day.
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

// isOfOtherShard reports whether a revision run reads a result that names another shard than its own.
func (j *Job) isOfOtherShard(r *kgo.Record) bool {
	shard := records.ShardOf(r)
	if j.request.Mode != revising || shard == "" {
		return false
	}
	return len(j.rangesOf(&stream.Result{Sink: j.Sinks()[0], Shard: shard})) == 0 // A shard has one sink.
}

// countGroups fills in c.groups. Partial results, which were written while the window was open, do not count.
func (c *Client) countGroups() {
	c.groups = existingGroups{inSink: map[int64]int{}, inUpdates: map[int64]int{}, withMisses: map[int64]bool{}}
	for id, existing := range c.inSink.all() {
		if !existing.isOfOtherShard && !c.formers.byID[id].isReplaced {
			c.groups.inSink[id.closesMillis]++
		}
	}
	for id, last := range c.versions.last {
		if last.isComplete() && !last.isOfOtherShard && !c.versions.hasSuccessor(id) {
			c.groups.inUpdates[id.closesMillis]++
			if last.warnings.Has(stream.LookupMisses) {
				c.groups.withMisses[id.closesMillis] = true
			}
		}
	}
	// The sink counts only for a window that was written before updates were turned on, since it has no revisions.
	for id, existing := range c.inSink.all() {
		isLastVersion := c.groups.inUpdates[id.closesMillis] == 0 && !existing.isOfOtherShard
		if isLastVersion && existing.warnings.Has(stream.LookupMisses) {
			c.groups.withMisses[id.closesMillis] = true
		}
	}
}

// hasSuccessor reports whether an id names no shard, and the run's own shard has a version of the same result.
func (v *versions) hasSuccessor(id resultID) bool {
	if !v.last[id].isOfFormerShard {
		return false
	}
	for partition := range v.job.partitions {
		if _, exists := v.last[id.inShard(stream.ShardName(partition))]; exists {
			return true
		}
	}
	return false
}

// missesGroups reports whether a window has an existing group that is not among its newly computed results.
func (c *Client) missesGroups(window []stream.Result) bool {
	var foundInUpdates, foundInSink int
	for i := range window {
		r := &window[i]
		if last := c.versions.lastOf(r); last.isComplete() && !last.isOfOtherShard {
			foundInUpdates++
		}
		if existing, ok := c.inSink.lookUp(c.job.sinkID(r)); ok && !existing.isOfOtherShard {
			foundInSink++
		}
	}
	closesMillis := stream.IDOf(&window[0]).Closes
	return foundInUpdates < c.groups.inUpdates[closesMillis] || foundInSink < c.groups.inSink[closesMillis]
}

// needsWithdrawal reports whether a window has lost a group after an earlier stage has replaced or withdrawn inputs.
func (c *Client) needsWithdrawal(window []stream.Result) bool {
	return c.job.replacedRecordsIn(&window[0]) > 0 && c.missesGroups(window)
}

// forget removes the window of a computed result.
func (g existingGroups) forget(id resultID) {
	delete(g.inSink, id.closesMillis)
	delete(g.inUpdates, id.closesMillis)
}

// noteEmptiedWindows notes the windows that have lost all their groups to replaced inputs or to an edit of a table, and so
// have yielded no result that could show it. It is called when the worker has finished.
func (c *Client) noteEmptiedWindows() {
	j := c.job
	emptied := maps.Clone(c.groups.inSink)
	maps.Copy(emptied, c.groups.inUpdates)
	for closesMillis := range emptied {
		end := closesMillis * 1e6
		window := &stream.Result{Sink: j.Sinks()[0], Start: planner.Open(j.Plan).StartOf(end), End: end}
		switch {
		case j.hasLeftoverInputs(window): // holdWindowsWithLeftovers has noted it.
		case j.replacedRecordsIn(window) > 0:
			c.windowsToWithdraw = c.windowsToWithdraw.With(engine.Gap{From: window.Start, To: window.End})
		case j.editEmpties(end):
			c.noteEditHarm(window, movesRecords)
		}
	}
}
