package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps the open panes of one partition in order, and answers the engine's questions about them.
//
// A pane is a stretch of event time that no window boundary divides, and is known by its start. With windows of 30 s
// that advance by 10 s, the pane [20, 30) belongs to the windows that end at 30, 40 and 50. stream.Windows does this
// arithmetic: FirstEnd(20) is 30, and LastEnd(20) is 50. The pane stays open until committed-through, the time up to
// which windows are final, has reached 50.
//
// Times are event times in ns. committedThrough is None before the first window is committed.

// Panes are the open panes of one partition.
type Panes struct {
	ID stream.Partition
	// Source is the position of the partition's source in the spec.
	Source int
	// open lists the panes that have records, by ascending start.
	open []*pane
	// Held is the number of group states that the partition holds: one for each group in each open pane.
	Held int
	// hadStrings says in which inputs the partition's panes have ever got a numeric string (see quoted.go).
	hadStrings inputSet
}

// find returns the open pane with a start, or nil if there is none.
func (p *Panes) find(start int64) *pane {
	if n := len(p.open); n > 0 && p.open[n-1].start == start { // most records are in the newest pane
		return p.open[n-1]
	}
	if i, found := p.search(start); found {
		return p.open[i]
	}
	return nil
}

// search returns the index of the first open pane that begins at or after start, and whether it begins exactly there.
func (p *Panes) search(start int64) (int, bool) {
	if n := len(p.open); n == 0 || p.open[n-1].start < start { // a new pane usually comes after all others
		return n, false
	}
	return slices.BinarySearchFunc(p.open, start, func(pn *pane, start int64) int { return cmp.Compare(pn.start, start) })
}

// firstOpenAfter returns the index of the first pane that belongs to a window which ends after committedThrough. It
// returns the number of panes if there is none.
func (p *Panes) firstOpenAfter(committedThrough int64, w stream.Windows) int {
	if committedThrough == stream.None {
		return 0
	}
	i, _ := p.search(w.FirstOpenPane(committedThrough))
	return i
}

// findOrAdd returns the open pane with a start. If there is none, it opens one, whose first record is at offset.
func (p *Panes) findOrAdd(s *Store, start, offset int64) *pane {
	if n := len(p.open); n > 0 && p.open[n-1].start == start {
		return p.open[n-1]
	}
	i, found := p.search(start)
	if !found {
		// The needed offset of a pane is where a replay has to begin to rebuild it and all later panes. If a later one
		// is open already, its records came earlier.
		neededOffset := offset
		if i < len(p.open) {
			neededOffset = p.open[i].neededOffset
		}
		pn := s.getPane(start, neededOffset)
		p.open = slices.Insert(p.open, i, pn)
	}
	return p.open[i]
}

// FirstNeeded returns the offset of the first record in any window that ends after committedThrough. After a restart, a
// replay has to begin there. If there is no such record before nextOffset, it returns nextOffset.
func (p *Panes) FirstNeeded(committedThrough, nextOffset int64, w stream.Windows) int64 {
	if i := p.firstOpenAfter(committedThrough, w); i < len(p.open) {
		return min(nextOffset, p.open[i].neededOffset)
	}
	return nextOffset
}

// End returns the end of the last window that has an open pane, or None if no pane is open.
func (p *Panes) End(w stream.Windows) int64 {
	if n := len(p.open); n > 0 {
		return w.LastEnd(p.open[n-1].start)
	}
	return stream.None
}

// NextEnd returns the end of the first window that ends after committedThrough and has an open pane, or None.
func (p *Panes) NextEnd(committedThrough int64, w stream.Windows) int64 {
	if i := p.firstOpenAfter(committedThrough, w); i < len(p.open) {
		return w.NextEnd(p.open[i].start, committedThrough)
	}
	return stream.None
}

// Count returns the number of open panes.
func (p *Panes) Count() int { return len(p.open) }

// Waits estimates what waits for a commit in this partition: the results of the windows that end in (committedThrough,
// closedThrough], and the group states that their commit would free. closedThrough is the watermark minus grace, or None.
//
// It assumes that each window has as many groups as a pane has on average. The number of windows follows from the ends
// of the first and the last one, but is at most the number of windows that the panes belong to. The engine uses the
// estimate to decide when to commit.
func (p *Panes) Waits(committedThrough, closedThrough int64, w stream.Windows) (results, states int) {
	if closedThrough == stream.None {
		return 0, 0
	}
	lastClosedEnd := w.Pane(closedThrough) // Pane rounds down to the start of a pane, and windows end where panes begin
	noWindowClosed := committedThrough != stream.None && w.Pane(committedThrough) == lastClosedEnd
	if noWindowClosed {
		return 0, 0
	}

	// The panes in p.open[first:end] belong to a window that has closed and is not committed.
	first := p.firstOpenAfter(committedThrough, w)
	end, _ := p.search(lastClosedEnd)
	if first >= end {
		return 0, 0
	}
	// The panes before the first window that has not closed belong to no later window, so the commit frees them.
	firstStillNeeded, _ := p.search(w.EarliestOpenStart(lastClosedEnd))
	freedPanes := max(firstStillNeeded-first, 0)

	firstEnd := w.NextEnd(p.open[first].start, committedThrough)
	lastEnd := min(lastClosedEnd, w.LastEnd(p.open[end-1].start))
	windows := w.MostWindows(firstEnd, lastEnd, end-first)
	groupsPerPane := p.Held / len(p.open)
	return windows * groupsPerPane, freedPanes * groupsPerPane
}
