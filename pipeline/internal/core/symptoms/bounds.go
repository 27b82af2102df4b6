package symptoms

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// This file has the signs, beside jump, that a counter needs a max_rate, or another one.

const (
	wrapAt   = 1 << 32
	headroom = 10 // of a max_rate above the fastest growth so far, where the symptom allows that much
)

// fitsWrap reports whether a drop can be a wrap of a counter that has grown by at most so much.
func fitsWrap(s step, most float64) bool {
	return s.drops() && s.from.Value < wrapAt && s.to.Value >= 0 && wrapAt+s.change() <= min(most, wrapAt/2)
}

// wraps notices a counter of 32 bits: it drops just when it would have passed 2^32.
type wraps struct {
	fastest float64 // rise
	longest float64 // seconds of a wrap
	inRow   int
}

const fewWraps = 3

func (w *wraps) see(_ *track, s step) {
	switch {
	case !s.drops():
		w.fastest = max(w.fastest, s.change()/s.seconds())
	case fitsWrap(s, 2*w.fastest*s.seconds()):
		w.inRow, w.longest = w.inRow+1, max(w.longest, s.seconds())
	case w.inRow < fewWraps:
		w.inRow = 0
	}
}

func (w *wraps) judge(t *track) *diagnosis {
	if w.inRow < fewWraps {
		return nil
	}
	// Under a bound that allows 2^32 in one step, any drop could be a wrap, so none counts as one.
	rate := min(roundUp(headroom*w.fastest), roundUp(0.45*wrapAt/w.longest))
	return &diagnosis{
		symptom: "wraps around at 2^32, so the increase just before each wrap is not counted",
		cure:    "Set max_rate to the counter's maximum increase per second. For example, write", edits: t.withMaxRate(number(rate)),
	}
}

// refused notices a rise that max_rate has refused and that has stayed, unlike a spike. That is the intended result for
// a replaced meter, and lost growth otherwise.
type refused struct {
	drop  step // the last drop, until the counter has returned from it
	first step // of the refused rises that have stayed
	rises int

	run   step // the last refused rises that followed each other, as one step
	inRun int
}

func (r *refused) see(_ *track, s step) {
	switch {
	case r.inRun > 0 && s.undoes(r.run) && s.to.Value >= r.run.from.Value/2: // the end of a spike
		r.rises -= r.inRun
		r.inRun = 0
	case s.drops():
		r.drop = s
	case s.undoes(r.drop):
		r.drop = step{}
	case s.kind == functions.StepRefused:
		if r.rises == 0 {
			r.first = s
		}
		if r.inRun == 0 || s.from.Value != r.run.to.Value {
			r.run = s
			r.inRun = 0
		}
		r.run.to = s.to
		r.inRun++
		r.rises++
	}
}

func (r *refused) judge(t *track) *diagnosis {
	if r.rises == 0 || !t.hasOutlasted(r.first) {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("rose %s and did not fall back. That is faster than its max_rate of %s per second, "+
			"so the rise was not counted", r.first, number(t.MaxRate)),
		cure: "If the meter was replaced, that is right. Otherwise, " + t.askMaxRate(),
	}
}

// oftenRefused notices more refused rises than replaced meters can explain.
type oftenRefused struct{ refused }

const fewRefused = 5

func (r *oftenRefused) judge(t *track) *diagnosis {
	if r.rises < fewRefused {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("has grown faster than its max_rate of %s per second %d times, for example %s, "+
			"and those increases were not counted", number(t.MaxRate), r.rises, r.first),
		cure: "If that growth is real, " + t.askMaxRate(),
	}
}
