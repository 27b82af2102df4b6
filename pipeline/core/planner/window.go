package planner

import (
	"cmp"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// windowsOf says where the windows of a spec lie.
func windowsOf(s spec.Window) stream.Windows {
	if s.Spans != nil { // a span may end at any nanosecond
		return stream.Windows{Size: 1, Advance: 1, Reach: int64(s.Longest())}
	}
	if s.Kind() == spec.KindSessions { // they close at whole milliseconds
		return stream.Windows{Size: 1e6, Advance: 1e6, Reach: int64(s.Longest())}
	}
	w := stream.Windows{Size: int64(s.Size), Advance: int64(cmp.Or(s.Advance, s.Size)), Offset: int64(s.Offset)}
	var months int64
	switch s.Unit {
	case spec.UnitWeek:
		w.Offset += stream.Monday
	case spec.UnitMonth:
		months = s.Units()
	}
	if months > 0 || s.Timezone != nil {
		w.Calendar = stream.NewCalendar(w.Size, months, w.Offset, s.Clock())
	}
	return w
}

// WindowAfter returns the first window that ends after t. All are in ns since the epoch.
func (p *Plan) WindowAfter(t int64) (start, end int64) {
	w := p.Windows
	return w.EarliestOpenStart(t), w.FirstEnd(w.Pane(t))
}
