package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Panes are the open panes of one partition.
type Panes struct {
	ID     stream.Partition
	Source int     // of the plan
	open   []*pane // ascending by start
	Held   int     // group states in them
}

// find is the open pane that starts at start; nil if there is none.
func (p *Panes) find(start int64) *pane {
	if n := len(p.open); n > 0 && p.open[n-1].start == start {
		return p.open[n-1]
	}
	if i, found := p.search(start); found {
		return p.open[i]
	}
	return nil
}

func (p *Panes) search(start int64) (int, bool) {
	if n := len(p.open); n == 0 || p.open[n-1].start < start { // mostly the next one
		return n, false
	}
	return slices.BinarySearchFunc(p.open, start, func(pn *pane, s int64) int { return cmp.Compare(pn.start, s) })
}

// firstOpenAfter is the index of the first open pane of which a window ends after closed.
func (p *Panes) firstOpenAfter(closed int64, w stream.Windows) int {
	if closed == stream.None {
		return 0
	}
	i, _ := p.search(w.FirstOpen(closed))
	return i
}

// findOrAdd gives the open pane that starts at start. If there is none, it makes one whose first
// record has the given offset.
func (p *Panes) findOrAdd(cs *Store, start, offset int64) *pane {
	if n := len(p.open); n > 0 && p.open[n-1].start == start {
		return p.open[n-1]
	}
	i, found := p.search(start)
	if !found {
		first := offset
		if i < len(p.open) {
			first = p.open[i].neededOffset // of a record that came earlier
		}
		p.open = slices.Insert(p.open, i, cs.getPane(start, first))
	}
	return p.open[i]
}

// FirstNeeded is the first offset that a window which ends after closed needs, or next if there
// is no such window.
func (p *Panes) FirstNeeded(closed, next int64, w stream.Windows) int64 {
	if i := p.firstOpenAfter(closed, w); i < len(p.open) {
		return min(next, p.open[i].neededOffset)
	}
	return next
}

// End is the end of the last window that has an open pane, or None.
func (p *Panes) End(w stream.Windows) int64 {
	if n := len(p.open); n > 0 {
		return w.LastEnd(p.open[n-1].start)
	}
	return stream.None
}

// NextEnd is the end of the first window that ends after closed and has an open pane, or None.
func (p *Panes) NextEnd(closed int64, w stream.Windows) int64 {
	if i := p.firstOpenAfter(closed, w); i < len(p.open) {
		return w.NextEnd(p.open[i].start, closed)
	}
	return stream.None
}

// Count is how many open panes there are.
func (p *Panes) Count() int { return len(p.open) }

// Waits estimates how many results of one partition wait, of the windows that end in (from, to],
// and how many group states their commit frees. It assumes that each window has as many groups
// as a pane has on average. The number of windows follows from the ends of the first and the
// last, but is at most the number of windows that the panes belong to.
func (p *Panes) Waits(from, to int64, w stream.Windows) (results, states int) {
	if to == stream.None || from != stream.None && w.Pane(from) == w.Pane(to) {
		return 0, 0
	}
	to = w.Pane(to)
	first := p.firstOpenAfter(from, w)
	end, _ := p.search(to) // the panes below it have a window that ended
	if first >= end {
		return 0, 0
	}
	over, _ := p.search(w.Undecided(to)) // the last window of the panes below it has ended, too
	ends := w.MostWindows(w.NextEnd(p.open[first].start, from), min(to, w.LastEnd(p.open[end-1].start)), end-first)
	groups := p.Held / len(p.open)
	return ends * groups, max(over-first, 0) * groups
}
