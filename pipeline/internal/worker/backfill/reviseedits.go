package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps a revision run from spoiling a window that was written before an edit of a dated table, which is a
// lookup table with a since column. The run uses the current rows, so a backdated price applies. Two kinds of edit leave
// the window as it is:
//
//   - An export has pruned the prices of last week. The revised bill would have no price for any record, which shows as
//     lookup-misses on a window that did not have that warning. A default or an earlier miss would hide that, so a table
//     that begins after the start of the window counts as pruned too.
//   - A backdated row moves a customer from the plan A to the plan B. A revision cannot withdraw the result of A, so the
//     usage would be billed under both. A group that only shrinks cannot be told from a source that has lost records.
//
// A shard is the set of partitions that are aggregated together, and a revision run computes only one.

// editHarm says why an edit keeps a window from being revised.
type editHarm uint8

const (
	noEditHarm   editHarm = iota
	addsMisses            // the window would lack values of a table
	movesRecords          // a group would shrink or vanish
)

// precedesEdit reports whether a revision run computes a window that may have been written with other rows of a dated
// table. The worker asks for no window with another basis, so only a table can be what differs.
func (j *Job) precedesEdit(r *stream.Result) bool {
	if j.request.Mode != revising || !planner.Open(j.Plan).ReadsTables() {
		return false
	}
	hasOtherRows := func(w *windowRange) bool { return r.End <= w.sameBasisAfter }
	return slices.ContainsFunc(j.rangesOf(r), hasOtherRows)
}

// harmOfEdit applies the rules of this file to the newly computed results of all groups of a window. Missing rows come
// first, because they also move records, and a backfill would then make the window worse.
func (c *Client) harmOfEdit(window []stream.Result) editHarm {
	first := &window[0]
	if !c.job.precedesEdit(first) {
		return noEditHarm
	}
	gainsWarning := first.Warnings.Has(stream.LookupMisses) && c.groups.hadNoMisses(stream.IDOf(first).Closes)
	if gainsWarning || planner.Open(c.job.Plan).HasTableThatBeginsAfter(first.Start) {
		return addsMisses
	}
	if !planner.Open(c.job.Plan).DatedTablesPlaceRecords() {
		return noEditHarm
	}
	// Unlike hasLostRecords, this also looks for vanished groups under shard: partition. Every release that has lookups
	// names the shard in its results.
	shrinks := slices.ContainsFunc(window, func(r stream.Result) bool { return c.hasFewerRecords(&r) })
	if shrinks || c.missesGroups(window) {
		return movesRecords
	}
	return noEditHarm
}

// editEmpties reports whether an edit may be why a window that had results has none any more.
func (j *Job) editEmpties(end int64) bool {
	hasOtherRows := false
	for _, p := range j.partitions { // They are those of one shard, and have the same windows.
		hasOtherRows = hasOtherRows || end <= p.windows.sameBasisAfter
	}
	return hasOtherRows && planner.Open(j.Plan).DatedTablesPlaceRecords()
}

// noteEditHarm notes that the window of a result was not revised.
func (c *Client) noteEditHarm(r *stream.Result, harm editHarm) {
	window := engine.Gap{From: r.Start, To: r.End}
	if harm == addsMisses {
		c.windowsWithNewMisses = c.windowsWithNewMisses.With(window)
	} else {
		c.windowsWithMovedRecords = c.windowsWithMovedRecords.With(window)
	}
}
