package serieschecks

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/functions"
)

// This file has the signs that the modulus of wrapping does not fit a counter, or is not enough to count it. The sign of
// a wrap at another value is in wraps.go.

// aboveModulus notices a counter that keeps counting beyond its modulus. A spike or an error code does not count on.
type aboveModulus struct {
	rises   int // that have ended at the modulus or above it
	highest float64
}

func (a *aboveModulus) see(t *track, s step) {
	if s.rises() && s.counted < t.Modulus/2 && s.to.Value >= t.Modulus {
		a.rises++
		a.highest = max(a.highest, s.to.Value)
	}
}

func (a *aboveModulus) judge(t *track) *diagnosis {
	if a.rises < 2 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("has counted up to %s, so it does not wrap around at %s, and its wraps are miscounted",
			number(a.highest), number(t.Modulus)),
		cure: "Set the second argument of wrapping to the first value that the counter cannot show, " +
			"such as 65536 for a register of 16 bits",
	}
}

// falseWrap notices a drop that has counted as a wrap, although the counter was far from its modulus. It has restarted
// from the upper half of its range, or it wraps earlier.
type falseWrap struct{ found step }

// farFromWrap is a distance from the modulus, in the counter's fastest steps.
const farFromWrap = 5

func (f *falseWrap) see(t *track, s step) {
	if f.found.lap > 0 {
		if s.number == f.found.number+1 && s.counted < -f.found.counted/2 { // It was a glitch, and is taken back.
			f.found = step{}
		}
		return
	}
	most := t.pace.fastest * s.seconds()
	landsAtZero := math.Abs(s.to.Value) <= 2*most
	if s.lap > 0 && t.pace.rises >= fewSamples && landsAtZero && t.Modulus-s.from.Value > farFromWrap*most {
		f.found = s
	}
}

func (f *falseWrap) judge(t *track) *diagnosis {
	if f.found.lap == 0 || !t.hasOutlasted(f.found) {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("dropped %s, which was taken for a wrap at %s and counted as %s. That is far more than any "+
			"earlier step", f.found, number(t.Modulus), number(f.found.counted)),
		cure: "If the counter wraps around at a lower value, correct the second argument of wrapping. If it has restarted, " +
			t.askMaxRate(),
	}
}

// missedLaps notices a counter that moves by half its modulus or more between two samples. Such a step is not taken for
// a wrap, and nothing shows how many whole laps it had.
type missedLaps struct {
	previous step
	inRow    int  // steps of half a lap or more
	leap     step // a rise of half a lap or more, which the next step may show to be a spike
	found    step
}

func (m *missedLaps) see(t *track, s step) {
	previous, leap := m.previous, m.leap
	m.previous, m.leap = s, step{}
	if m.found.number > 0 {
		return
	}
	half := t.Modulus / 2
	forward := s.change()
	if forward < 0 {
		forward += t.Modulus
	}
	isDip := forward > (1-largeDrop)*t.Modulus
	if forward >= half && !isDip {
		m.inRow++
	} else {
		m.inRow = 0
	}
	switch {
	case leap.number > 0 && s.kind != functions.StepTakenBack && !t.returnsTo(leap.from.Value, s):
		m.found = leap
	case m.inRow >= fewSamples, t.hidesLap(s, previous, forward):
		m.found = s
	case m.inRow > 0 && s.rises() && !previous.drops() && s.to.Value < t.Modulus:
		m.leap = s
	}
}

// returnsTo reports whether a step ends near a value, as the return from a spike does.
func (t *track) returnsTo(value float64, s step) bool {
	return math.Abs(s.to.Value-value) < largeDrop*t.Modulus
}

// hidesLap reports whether a step is a gap in which the counter would have got at least half a lap further than it has
// counted. A device that was switched off meanwhile has hardly moved, or has restarted.
func (t *track) hidesLap(s, previous step, forward float64) bool {
	if t.pace.rises < fewSamples || s.length() < 2*previous.length() {
		return false
	}
	expected := t.pace.usualIn(s.seconds(), math.Inf(1)).mean
	ordinary := 3 * t.pace.fastest * previous.seconds()
	wasOff := forward <= ordinary || s.kind == functions.StepRestart && math.Abs(s.to.Value) <= ordinary
	lost := expected - max(s.counted, 0)
	return !wasOff && (lost >= t.Modulus/2 || expected >= t.Modulus/2 && s.drops())
}

func (m *missedLaps) judge(t *track) *diagnosis {
	if m.found.number == 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("went %s, and seems to have moved by at least half its modulus of %s in that time. Wraps "+
			"cannot be counted between such samples, so the increase can be too low", m.found, number(t.Modulus)),
		cure: "Read the counter more often, or use a wider one if the device has it",
	}
}
