package backfill

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file adds up the counts of the stored results of each window, so that --overwrite does not replace a good window
// with a worse one (package decision).
//
// Say that a gateway uploads 20 readings of the 2nd to the 5th on the 7th, and that the log is later cut just before
// this upload. The log then seems to reach back to the 2nd. A backfill finds 5 records for the 3rd, whose results in the
// sink have 29. The spec selects the same rows as before, so only a loss can explain that, and the window is kept.
//
// The basis of a window is the rows, groups and window size with which the live pipeline has written it.

// windowTotals has the sum of the counts of the last results of each window in some topics.
type windowTotals map[totalsKey]windowTotal

// windowTotal is a number of records.
type windowTotal struct {
	all        int64 // in all results of the window
	ofThisSpec int64 // in those that a backfill or a revision run has computed with the spec of this run
	// These count the results of that spec with the labels RewritesChanges and RewritesWindow.
	writtenAsChange, writtenWithWindow int32
}

// add adds a result to the total if sign is 1, and takes it away if sign is -1. specVersion is that of the run.
func (t *windowTotal) add(specVersion uint32, p provenance, sign int32) {
	t.all += int64(sign) * p.Count
	if p.SpecVersion != specVersion {
		return
	}
	t.ofThisSpec += int64(sign) * p.Count
	if p.label == stream.RewritesChanges {
		t.writtenAsChange += sign
	}
	if p.label == stream.RewritesWindow {
		t.writtenWithWindow += sign
	}
}

// hasNoLeftovers reports whether the last backfill of the run's spec has yielded all results of the window.
func (t *windowTotal) hasNoLeftovers() bool { return t.writtenAsChange > 0 && t.writtenWithWindow == 0 }

// replace notes that a result of a window has a new last version. previous is zero if it had none. specVersion is
// that of the run.
func (totals windowTotals) replace(specVersion uint32, window totalsKey, previous, next provenance) {
	total := totals[window]
	total.add(specVersion, previous, -1)
	total.add(specVersion, next, 1)
	totals[window] = total
}

// existingTotal returns how many records a window has had, given its totals in the sink and in the updates topic.
//
// If a backfill of this spec has rewritten a window of another basis, the other results are leftovers of earlier groups,
// whose records would count twice. Only the sink shows that. In the updates topic, a revision replaces single groups and
// the others stay valid. So does --only-missing in a window with the same basis.
func existingTotal(inSink, inUpdates windowTotal, hasSameBasis bool) int64 {
	isOfSeveralSpecs := 0 < inSink.ofThisSpec && inSink.ofThisSpec < inSink.all
	if isOfSeveralSpecs && !hasSameBasis && !inSink.hasNoLeftovers() {
		return max(inSink.ofThisSpec, inUpdates.ofThisSpec)
	}
	return max(inSink.all, inUpdates.all)
}
