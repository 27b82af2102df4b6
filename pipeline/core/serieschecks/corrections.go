package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// This file has the signs of drops that the rule of counters may have misread, because only the user knows what they mean.

// largeDrop is the share of a counter's value from which a correction is reported.
const largeDrop = 0.1

// fewRestarts is how many apparent restarts justify an edit of the spec.
const fewRestarts = 3

const ifRestarts = "If this counter only ever decreases when it restarts from 0, write"

// ifCrashes is the advice for small drops, which may be restarts but do not prove it.
const ifCrashes = "If such drops recur because a process keeps restarting, pass " + anyDrop + " as the function's last argument"

func (s step) isLargeCorrection() bool {
	return s.kind == functions.StepCorrection && s.from.Value > 0 && -s.change() >= largeDrop*s.from.Value
}

// corrected notices a drop of between a tenth and a half that has counted as a correction. It also notices a smaller one
// that may be a restart: a process that counts 1000, 2000, 3000 can crash and be back at 2800 by the next sample.
type corrected struct {
	grown     float64 // by all steps
	drop      step
	reachable bool // the counter is fast enough to have restarted, and to have reached the new value within that step
	restarts  int  // including all corrections that were reachable

	fastest float64 // the speed of the fastest rise
	needed  float64 // the speed that the counter would need if all its corrections and glitches were restarts
}

// hasOtherDrops reports whether the counter has had a drop that cannot have been a restart.
func (c *corrected) hasOtherDrops() bool { return c.fastest > 0 && c.needed > headroom*c.fastest }

func (c *corrected) noteSpeed(s step) {
	switch {
	case s.rises():
		c.fastest = max(c.fastest, s.speed())
	case s.kind == functions.StepCorrection || s.kind == functions.StepTakenBack:
		c.needed = max(c.needed, s.to.Value/s.seconds())
	}
}

func (c *corrected) see(t *track, s step) {
	c.noteSpeed(s)
	// A counter that wraps passes the smallest values in each lap, and there any dip is a large share of its value.
	isDip := t.Modulus > 0 && (t.flickers(s) || -s.change() <= t.Modulus/1000)
	isLarge := s.isLargeCorrection() && !isDip
	mayBeCrash := s.kind == functions.StepCorrection && s.to.Value > 0 && t.Modulus == 0 && !t.isLastDigit(s, -s.change())
	meanSpeed := c.grown / step{from: t.first, to: s.from}.seconds()
	switch {
	case s.kind == functions.StepRestart:
		c.restarts++
	case c.hasOtherDrops() && t.flickers(s):
	case (isLarge || mayBeCrash) && s.to.Value <= 3*meanSpeed*s.seconds():
		if !c.reachable {
			c.drop = s
		}
		c.reachable = true
		c.restarts++
		s.counted = s.to.Value
	case c.reachable:
	case isLarge && !t.flickers(s) && !c.drop.drops():
		c.drop = s
	case s.undoes(c.drop):
		c.drop = step{}
	}
	c.grown += s.counted
}

func (c *corrected) judge(t *track) *diagnosis {
	isSmall := !c.drop.isLargeCorrection()
	growsOn := isSmall && t.steps > c.drop.number && t.rising
	if !c.drop.drops() || !growsOn && !t.hasOutlasted(c.drop) {
		return nil
	}
	symptom := fmt.Sprintf("dropped %s. More than half of the value remained, so the drop was counted as a correction "+
		"of %s rather than as a restart", c.drop, number(c.drop.counted))
	found := &diagnosis{symptom: symptom, cure: "If the value was corrected, the total is right. ", urgent: isSmall}
	const meaning = "With " + anyDrop + " as the function's last argument, every drop counts as a restart"
	switch {
	case !c.reachable:
		found.cure += meaning + ", but this counter seems too slow for that. If the meter was replaced, " + t.askMaxRate()
	case c.restarts < fewRestarts || c.hasOtherDrops(): // the setting would turn every real correction into a large error
		found.cure += meaning + ". Use that only if this counter never decreases for another reason"
	default:
		found.cure += ifRestarts
		found.edits = t.withMaxRate(anyDrop)
	}
	return found
}

// takenBack notices restarts that pass for glitches, because the counter is back at about its old value by the next
// sample. A meter continues upwards after a glitch, while such a counter covers the same values again and again.
type takenBack struct {
	previous step    // the last change
	leap     float64 // the last rise that has at least doubled the value
	peak     float64 // the value before the first of the drops that are counted below
	drops    int     // restarts that were taken back without passing peak
	lower    int     // those of them after which the counter was lower than before
	found    [2]step // a drop and the return from it
}

func (b *takenBack) see(t *track, s step) {
	if s.change() == 0 {
		return
	}
	drop := b.previous
	b.previous = s
	if s.rises() && s.change() >= s.from.Value {
		b.leap = s.change()
	}
	if s.kind != functions.StepTakenBack || drop.kind != functions.StepRestart {
		return
	}
	if s.to.Value > b.peak {
		b.peak = drop.from.Value
		b.drops, b.lower = 0, 0
	}
	b.drops++
	if drop.from.Value-s.to.Value > flickerSize*t.finest {
		b.lower++
	}
	leapedBefore := s.change() <= 1.25*b.leap && s.to.Value < drop.from.Value
	isIdleMeter := t.finest > 0 && s.change() > fasterAtStart*max(t.finest, b.leap)
	allTheTime := b.drops >= fewDrops && b.drops*stepsPerDrop >= t.steps && !isIdleMeter
	if leapedBefore || b.lower >= 2 || allTheTime {
		b.found = [2]step{drop, s}
	}
}

func (b *takenBack) judge(t *track) *diagnosis {
	drop, back := b.found[0], b.found[1]
	if !drop.drops() {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("dropped %s and then returned to %s. That was treated as a glitch, so the growth after the "+
			"drop was not counted", drop, number(back.to.Value)),
		cure: "If the low reading was invalid, the total is right. " + ifRestarts, edits: t.withMaxRate(anyDrop),
	}
}
