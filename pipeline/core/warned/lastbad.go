package warned

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file finds the last bad record before a window. A counter or gauge that has not reported since then may continue
// from the wrong sample (see windows/outdated.go).
//
// In a plan with such series, a range of bad records therefore ends right after the last of them, and not with its pane.
// The times of the earlier ones are not needed, because a window that begins between them overlaps the range anyway.

// Rounded is like OnPanes, but a range with bad records keeps its end if the plan continues series from window to window.
func (r Range) Rounded(w stream.Windows, followsSeries bool) Range {
	rounded := r.OnPanes(w)
	if followsSeries && r.Warning.Has(stream.BadRecords) {
		rounded.To = min(rounded.To, r.To)
	}
	return rounded
}

// LastBad returns the last range of bad records that ends at or before a time, and whether there is one.
func (rs Ranges) LastBad(through int64) (Range, bool) {
	last := rs.firstEndingFrom(stream.BadRecords, through+1) - 1
	if last < 0 { // BadRecords is the lowest warning, so no other ranges come before its own.
		return Range{}, false
	}
	return rs[last], true
}
