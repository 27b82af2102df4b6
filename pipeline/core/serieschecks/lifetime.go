package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
)

// lifetime notices an OTLP point that has counted in full because of its start time, although the following steps are
// far too small for that. A collector reports the lifetime totals of other programs with its own start time.
type lifetime struct {
	whole   step // from 0 at the start time to the point
	fastest step // of the rises since
	rises   int
}

// fasterAtStart leaves room for a program that is busiest just after it starts.
const fasterAtStart = 100

func (l *lifetime) see(t *track, s step) {
	if s.number == 1 && t.countedFirst() {
		l.whole = step{from: functions.Point{Time: int64(t.firstStart)}, to: t.first, counted: t.first.Value}
	}
	switch {
	case s.kind == functions.StepStarted && s.counted > l.whole.counted:
		*l = lifetime{whole: s}
	case s.rises():
		l.rises++
		if s.speed() > l.fastest.speed() {
			l.fastest = s
		}
	}
}

// countedFirst reports whether the start time of the first sample has made its whole value count.
func (t *track) countedFirst() bool {
	s := step{from: functions.Point{Time: int64(t.firstStart)}, to: t.first}
	isNew := t.firstStart > 0 && s.from.Time >= t.plan.Pane(t.series.shard.first) && s.length() > 0
	return isNew && (t.MaxRate == 0 || !t.isTooFast(s))
}

func (l *lifetime) judge(t *track) *diagnosis {
	plausible := fasterAtStart * l.fastest.speed() * max(l.whole.seconds(), l.fastest.seconds())
	if l.rises == 0 || l.rises < fewSamples && !t.ended || l.whole.counted <= plausible {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("began at %s with a recent start time, so that whole value was counted in one window. "+
			"Its fastest step since then was %s", number(l.whole.counted), l.fastest),
		cure: "If the program really counted that much as it started, the total is right. Keep the start times if this " +
			"source has short jobs, which need them. " +
			"If the value is a lifetime total, and the start time is only that of the collector, write",
		edits: []advice.Edit{advice.Set(t.plan.Spec.Sources[t.source].Path+".format.start_times", false)},
	}
}
