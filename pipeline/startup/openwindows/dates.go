package openwindows

import (
	"cmp"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file names windows by their dates.

// windows are those that end after closed and no later than through, in some sinks. closed may be None.
type windows struct {
	closed, through int64
	sinks           []string
}

func (w windows) exist() bool { return len(w.sinks) > 0 }

// add widens w by the windows of a sink, if there are any.
func (w *windows) add(sink string, closed, through int64) {
	if through <= closed {
		return
	}
	if !w.exist() {
		w.closed, w.through = closed, through
	}
	w.closed, w.through, w.sinks = min(w.closed, closed), max(w.through, through), append(w.sinks, sink)
}

// after returns the first window that ends after a time.
func (z size) after(closed int64) windows {
	return windows{closed: closed, through: z.FirstEnd(z.Pane(closed))}
}

func (z size) isOne(w windows) bool {
	return z.Spec.Window.Kind() == spec.KindClock && w.closed != stream.None && z.after(w.closed).through >= w.through
}

// name returns "the 1mo window from 2026-02-01 to 2026-03-01 UTC".
func (z size) name(w windows) string {
	if z.Spec.Window.Kind() != spec.KindClock {
		return "the windows that end by " + z.moment(w.through)
	}
	return fmt.Sprintf("the %s %s %s", z.Spec.Window.Length(), verb(z.isOne(w), "window", "windows"), z.dates(w))
}

func (z size) dates(w windows) string {
	if w.closed == stream.None {
		return "up to " + z.moment(w.through)
	}
	return "from " + z.between(z.FirstOpenPane(w.closed), w.through)
}

// between returns "2026-02-01 to 2026-03-01 UTC".
func (z size) between(start, end int64) string {
	from, to := z.local(start), z.local(end)
	layout := layoutFor(from, to)
	return fmt.Sprintf("%s to %s %s", from.Format(layout), to.Format(layout), to.Location())
}

func (z size) moment(ns int64) string {
	t := z.local(ns)
	return t.Format(layoutFor(t)) + " " + t.Location().String()
}

func (z size) local(ns int64) time.Time {
	return time.Unix(0, ns).In(cmp.Or(z.Spec.Window.Timezone, time.UTC))
}

// layoutFor returns the shortest layout that loses nothing of some times.
func layoutFor(times ...time.Time) string {
	layout := time.DateOnly
	for _, t := range times {
		if t.Second() != 0 || t.Nanosecond() != 0 {
			return time.DateTime + ".999999999"
		}
		if t.Hour() != 0 || t.Minute() != 0 {
			layout = time.DateOnly + " 15:04"
		}
	}
	return layout
}
