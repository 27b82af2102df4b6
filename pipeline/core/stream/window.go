package stream

// Windows says where a plan's windows lie, in ns. They begin at multiples of Advance after
// Offset, and each spans Size. Records are kept in panes, which span Advance. A pane belongs to
// Size/Advance windows, and a tumbling window is one pane.
//
// Only the methods compute with these fields, since the windows of a Calendar differ in length.
type Windows struct {
	Size, Advance, Offset int64
	Calendar              *Calendar // if it is set, windows are tumbling, and it alone says where they begin

	// Reach is for windows whose records say where they lie. They end where these windows do, and begin at
	// most so much earlier.
	Reach int64
}

// Pane is the start of the pane that holds t. It is rounded down, before the epoch too.
func (w Windows) Pane(t int64) int64 {
	if w.Calendar != nil {
		return w.Calendar.Floor(t)
	}
	r := (t - w.Offset) % w.Advance
	if r < 0 {
		r += w.Advance
	}
	return t - r
}

// Nearest is the boundary of panes that is nearest to t.
func (w Windows) Nearest(t int64) int64 {
	before, after := w.Pane(t), w.Ceil(t)
	if after-t < t-before {
		return after
	}
	return before
}

// Ceil is the first boundary of panes at or after t.
func (w Windows) Ceil(t int64) int64 {
	if start := w.Pane(t); start != t {
		return w.FirstEnd(start)
	}
	return t
}

// FirstEnd is the end of the first window that a pane belongs to. That is the end of the pane, too.
func (w Windows) FirstEnd(pane int64) int64 {
	if w.Calendar != nil {
		return w.Calendar.Next(pane)
	}
	return pane + w.Advance
}

// LastEnd is the end of the last window that a pane belongs to.
func (w Windows) LastEnd(pane int64) int64 {
	if w.Calendar != nil {
		return w.Calendar.Next(pane)
	}
	return pane + w.Size
}

// StartOf is the start of the window that ends at end.
func (w Windows) StartOf(end int64) int64 {
	if w.Calendar != nil {
		return w.Calendar.Floor(end - 1)
	}
	return end - w.Size
}

// MaxSpan is the length of the longest window.
func (w Windows) MaxSpan() int64 {
	if w.Calendar != nil {
		return w.Calendar.Longest()
	}
	return w.Size + w.Reach
}

// MostWindows bounds how many of the windows that end in [first, last] have one of so many panes.
func (w Windows) MostWindows(first, last int64, panes int) int {
	if w.Size == w.Advance {
		return panes
	}
	return int(min((uint64(last)-uint64(first))/uint64(w.Advance)+1, uint64(panes)*uint64(w.Size/w.Advance)))
}

// NextEnd is the end of the first window that ends after from, and no earlier than the first window
// of a pane. If all windows of the pane end by from, the window is not one of the pane's.
func (w Windows) NextEnd(pane, from int64) int64 {
	if first := w.FirstEnd(pane); from == None || first > from {
		return first
	}
	return w.FirstEnd(w.Pane(from))
}

// EarliestOpenStart returns the earliest time at which a window that ends after through can start. For windows on the
// clock, this equals FirstOpenPane. Sessions and spans can start up to Reach earlier.
func (w Windows) EarliestOpenStart(through int64) int64 { return w.FirstOpenPane(through) - w.Reach }

// FirstOpenPane returns the start of the first pane that belongs to a window which ends after through.
func (w Windows) FirstOpenPane(through int64) int64 { return w.StartOf(w.FirstEnd(w.Pane(through))) }

// EndOfLastStartedBefore returns the end of the last window that starts before t. Reading from t on leaves that window
// incomplete.
func (w Windows) EndOfLastStartedBefore(t int64) int64 { return w.LastEnd(w.Pane(t - 1)) }
