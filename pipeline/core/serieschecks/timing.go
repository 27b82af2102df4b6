package serieschecks

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file has the signs that lie in the times of samples.

// boundary notices readings that are taken as windows begin, such as on the hour. The step that ends in such a
// reading counts in the window that it begins, although it lies before it.
type boundary struct {
	inRow  int
	length int64 // of their first steps
}

const fewOnBoundary = 5

func (b *boundary) see(t *track, s step) {
	switch length := s.length(); {
	case !s.opens || b.inRow >= fewOnBoundary || s.change() == 0:
	case length < t.plan.MaxSpan()/10 || s.to.Time-t.start > length/100 || length/2 > t.plan.MaxSpan():
		b.inRow = 0
	case b.inRow > 0 && max(length-b.length, b.length-length) <= length/20:
		b.inRow++
	default:
		b.inRow, b.length = 1, length
	}
}

func (b *boundary) judge(t *track) *diagnosis {
	// Any shift between the reading and the next one gives the same values.
	shift := unitOf(b.length / 10)
	for shift*100 <= b.length {
		shift *= 10
	}
	offset := int64(t.plan.Spec.Window.Offset) + shift
	if b.inRow < fewOnBoundary || offset >= t.plan.Advance {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("is sampled every %s, just as windows begin, so each window gets the increase of the "+
			"%[1]s before it instead of its own last %[1]s", about(b.length)),
		cure:  "To make windows end just after these samples, write",
		edits: []advice.Edit{{Path: "window.offset", Value: words.Nanoseconds(offset)}},
	}
}

// gap notices growth that is lost because a series was silent for longer than the default of max_gap.
type gap struct{ longest step }

func (g *gap) see(t *track, s step) {
	if s.length() > max(t.plan.DifferenceGap, g.longest.length()) && s.change() > 0 && s.counted == 0 {
		g.longest = s
	}
}

func (g *gap) judge(t *track) *diagnosis {
	if g.longest.length() == 0 || t.plan.Spec.MaxGap != 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("rose %s without a sample in between. That growth was not counted, because a series is "+
			"forgotten after %s", g.longest, about(t.plan.DifferenceGap)),
		cure:  "To count it in the window in which the series returns, write",
		edits: []advice.Edit{{Path: "max_gap", Value: duration(2 * g.longest.length())}},
	}
}

// events notices a counter that is sent whenever it counts. Its steps differ much in length, but a longer one counts
// no more. With polls, however uneven, it does.
type events struct {
	n, idle          float64
	x, y, xx, yy, xy float64 // sums of the lengths x and the amounts y, of their squares, and of their products
}

const (
	fewEvents   = 30
	manySamples = 64  // in a window; then the first and the last step hardly matter
	uneven      = 0.7 // the deviation of lengths, by their mean; events at random times have 1
	independent = 0.2
)

func (e *events) see(_ *track, s step) {
	x, y := float64(s.length())/1e9, s.counted
	e.n, e.x, e.y, e.xx, e.yy, e.xy = e.n+1, e.x+x, e.y+y, e.xx+x*x, e.yy+y*y, e.xy+x*y
	if y == 0 {
		e.idle++
	}
}

func (e *events) judge(t *track) *diagnosis {
	if e.n < fewEvents || e.idle > 0 || e.x/e.n*manySamples < float64(t.plan.MaxSpan())/1e9 {
		return nil
	}
	// If amounts follow lengths, the slope of their regression is the mean speed, and this is 1.
	variance := e.xx - e.x*e.x/e.n
	follows := (e.xy - e.x*e.y/e.n) / variance / (e.y / e.x)
	if math.Sqrt(variance/e.n) < uneven*e.x/e.n || !(math.Abs(follows) < independent) {
		return nil
	}
	return &diagnosis{
		symptom: "seems to be sent once per event rather than at regular intervals, which distorts rate, " +
			"because rate divides by the time between samples",
		cure: "To get events per second over the whole window, write",
		edits: t.rewritten(func(u planner.Use) string {
			return map[string]string{"rate": call("increase", t.written(), t.maxRate()) + " / window_size()"}[u.Function]
		}),
	}
}

// baseline notices series that begin while the pipeline runs, and have counted a good part of their total by their
// first sample.
type baseline struct {
	grown   float64
	longest int64 // step
	young   bool  // it counts in argument.young
}

const fewYoung = 10

func (b *baseline) see(t *track, s step) {
	b.grown, b.longest = b.grown+s.counted, max(b.longest, s.length())
	began, first := t.series.shard.first, t.first
	waited := first.Time - began
	// A series that reports seldom was only silent at first.
	young := !t.series.mayBeOld && first.Time >= t.plan.FirstEnd(t.plan.Pane(began)) && waited > 2*b.longest &&
		0.05*b.grown <= first.Value && first.Value <= 3*b.grown && b.grown > 0
	switch {
	case young && !b.young:
		t.young++
	case b.young && !young:
		t.young--
	}
	b.young = young
}

func (b *baseline) judge(t *track) *diagnosis {
	if !b.young || t.young < fewYoung {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("started at %s, which was taken as the baseline and not counted. "+
			"The same happened in %d other series", number(t.first.Value), t.young-1),
		cure:  "If these counters start at 0, as those of short-lived jobs do, write",
		edits: []advice.Edit{{Path: "baseline", Value: "zero"}},
	}
}
