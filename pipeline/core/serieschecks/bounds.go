package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// This file has the signs, beside jump, that a counter needs a max_rate, or another one.

// headroom is how many times faster than its fastest growth so far a counter may plausibly be.
const headroom = 10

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
