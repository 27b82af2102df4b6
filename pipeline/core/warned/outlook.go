package warned

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file turns ranges into the windows that will carry their warnings, for aggrun plan and the status page. It decides
// nothing about results.
//
// Take daily windows that are final up to the 10th, at noon on the 11th:
//
//	range                                   windows
//	start-estimated before the 8th          none, because they are all written
//	windows-partial before the 11th, 09:00  from the 10th to the 12th
//	future-records on the 25th              from the 25th to the 26th, which is upcoming

// Affected describes the windows of a shard that are not final, and will carry one warning.
type Affected struct {
	// Warning is a single warning.
	Warning stream.Warnings
	// From is the start of the first window, and To is the end of the last. Both are event times in ns. The bounds of
	// sessions and spans are not known in advance, so for those it is the stretch of time that they have to overlap.
	// From is None if the warning applies to all windows before To, and the first of them is not known.
	From, To int64
	// Sparse says that some windows between From and To will not carry the warning.
	Sparse bool
	// Upcoming says that the windows have not begun yet. A record with a date in the future causes that.
	Upcoming bool
}

// Outlook says which windows of a shard are still to be written. Its times and durations are in ns.
type Outlook struct {
	Windows stream.Windows
	// Gap is the pause that ends a session, or 0 for other kinds of windows.
	Gap int64
	// FinalThrough is the event time up to which windows are written or skipped, or None.
	FinalThrough int64
	// Present is the clock time, or the largest event time of the shard if that is later.
	Present int64
}

// Affected returns the windows that will carry the warnings of some ranges. Each warning has at most two entries, one for
// the open windows and one for the upcoming ones.
func (o Outlook) Affected(rs Ranges) []Affected {
	var all []Affected
	for _, r := range o.splitAtPresent(rs) {
		next, exist := o.windowsOf(r)
		if !exist {
			continue
		}
		i := slices.IndexFunc(all, func(a Affected) bool { return a.Warning == next.Warning && a.Upcoming == next.Upcoming })
		if i < 0 {
			all = append(all, next)
			continue
		}
		// The ranges of a warning are in the order of their times.
		all[i].Sparse = all[i].Sparse || o.hasWindowBetween(all[i].To, next.From)
		all[i].To = next.To
	}
	return all
}

// splitAtPresent cuts the ranges from records where the present pane ends. A record dated next month and one dated
// today have a single range, but only this month is open. A range from a start stays whole, because it has one cause.
func (o Outlook) splitAtPresent(rs Ranges) []Range {
	if !o.hasFixedBounds() {
		return rs
	}
	cut := o.Windows.FirstEnd(o.Windows.Pane(o.Present))
	var all []Range
	for _, r := range rs {
		if r.Warning.Has(stream.FromRecords) && r.From < cut && cut < r.To {
			all = append(all, Range{Warning: r.Warning, From: r.From, To: cut})
			r.From = cut
		}
		all = append(all, r)
	}
	return all
}

// hasFixedBounds reports whether the windows follow the clock, unlike sessions and spans.
func (o Outlook) hasFixedBounds() bool { return o.Windows.Reach == 0 }

// hasWindowBetween reports whether a window lies between one that ends at end and a later one that starts at start.
func (o Outlook) hasWindowBetween(end, start int64) bool {
	if !o.hasFixedBounds() {
		return start > end
	}
	return start != stream.None && o.Windows.StartOf(o.Windows.FirstEnd(o.Windows.Pane(end))) < start
}

// windowsOf returns the windows that overlap a range and are not final.
func (o Outlook) windowsOf(r Range) (a Affected, exist bool) {
	a = Affected{Warning: r.Warning, From: Earlier(r.From, o.Gap), To: Later(r.To, o.Gap)}
	if o.hasFixedBounds() {
		a.To = o.Windows.EndOfLastStartedBefore(r.To)
		if r.From != stream.None {
			a.From = o.Windows.FirstOpenPane(r.From)
		}
	}
	a.Upcoming = a.From > o.Present
	if o.FinalThrough == stream.None {
		return a, true
	}

	firstOpenStart := o.Windows.EarliestOpenStart(o.FinalThrough)
	if !o.hasFixedBounds() {
		return a, a.To > firstOpenStart
	}
	a.From = max(a.From, firstOpenStart)
	return a, a.To > o.FinalThrough
}
