package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file has the signs that a spec leaves out samples of a counter in order to leave out its growth. That does not
// work: the next sample that counts has all of it.

// conditional notices an argument such as peak ? kwh : nil. One that is nil between most of its samples picks one
// counter out of records of several, which is right.
type conditional struct{}

func (conditional) see(*track, step) {}

func (conditional) judge(t *track) *diagnosis {
	if t.interrupted == 0 || 2*t.interrupted > t.steps {
		return nil
	}
	return &diagnosis{
		symptom: "is nil for some records, but the counter's growth during those periods is still counted",
		cure:    "To count only while the condition holds, write",
		edits: t.rewritten(func(u planner.Use) string {
			counted := call("increase_if", wrapping(t.Chosen, t.Modulus), t.When, t.maxRate())
			return map[string]string{"increase": counted, "rate": counted + " / window_size()"}[u.Function]
		}),
	}
}

// pauses notices a series whose growth is mostly in a few steps that are far longer than the others.
type pauses struct {
	steps, pauses     int
	length            int64 // of the steps that are no pauses
	inSteps, inPauses float64
	paused            bool    // the last step was one
	lastRise          float64 // it is subtracted again if it turns out to be a spike
	lone              int     // samples between two long steps, which are typical of uneven polls rather than of tariffs
	roseInPause       bool
}

const (
	fewPauses   = 3
	fewShort    = 20 // steps; fewer may be a chance run of uneven polls
	pauseLength = 8  // mean steps
)

func (p *pauses) see(_ *track, s step) {
	isLong := p.length > 0 && s.length()/pauseLength > p.length/int64(p.steps)
	isPause := isLong && !p.paused
	if isLong && p.paused {
		p.lone++
	}
	switch {
	case s.length() == 0: // beside many samples of one time, every other step would seem long
	case isPause:
		p.paused = true
		p.pauses++
	default:
		p.paused = false
		p.steps++
		p.length += s.length()
	}
	switch {
	case s.rises() || s.kind == functions.StepStarted:
		p.lastRise = s.counted
		p.roseInPause = isPause
		p.add(p.lastRise)
	case s.drops():
		p.add(-min(p.lastRise, -s.change()))
		p.lastRise = 0
	}
}

func (p *pauses) add(growth float64) {
	if p.roseInPause {
		p.inPauses += growth
	} else {
		p.inSteps += growth
	}
}

func (p *pauses) judge(*track) *diagnosis {
	if p.pauses < max(fewPauses, 10*p.lone) || p.steps < max(2*p.pauses, fewShort) || p.inPauses <= p.inSteps || p.inSteps <= 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("had %.0f%% of its increase during %d gaps between its samples, and that increase is counted",
			100*p.inPauses/(p.inPauses+p.inSteps), p.pauses),
		cure: "If group_by, where or a condition is meant to exclude those periods, " +
			"remove it and use `increase_if(x, condition)` instead",
	}
}
