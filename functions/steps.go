package functions

import (
	"math"

	"github.com/aggrun/aggrun/internal/maxrate"
)

// This file decides how much each step of a counter counts as growth. A step is the change from one sample to the next.
//
//  1. Each step counts its difference, even a negative one. A drop to half or less is a restart, and counts the new
//     value.
//  2. If a steady counter leaps away and then straight back, the glitch is taken back.
//  3. With max_rate, a step that the counter cannot have made counts 0. If a later step undoes it, only the rest counts.
//  4. A drop that fits a wrap is a wrap (see wrapping.go).
//
// For example, a counter reads 1000, 1001, 0, 1002. The drop to 0 is taken for a restart, which counts nothing. The step
// to 1002 returns to the old level of 1001, so it counts 1 rather than 1002. The rule never looks ahead, because a
// window may end at any sample. That way, the results of consecutive windows always add up.

// StepKind says how the step from one sample of a counter to the next was counted.
type StepKind uint8

// The kinds of steps.
const (
	StepPlain      StepKind = iota // The step counts its difference, and is none of the following.
	StepCorrection                 // A drop counts its negative difference.
	StepRestart                    // A drop counts the new value.
	StepTakenBack                  // The counter has returned from a glitch, and what that counted is taken back.
	StepRefused                    // The step exceeds max_rate, and counts 0.
	StepWrap                       // The counter has wrapped around at its modulus, or at 2^32.
	StepStarted                    // The sample is known to count from 0, for example by its start time.
	StepResumed                    // The step exceeds max_rate but undoes an earlier leap, and counts the rest of its difference.
	StepSentAgain                  // A delta point repeats the one before, so it is taken for a retry and counts 0.
)

// near is the share of a counter's value below which a change is steady, and within which a value is back at a level.
const near = 0.1

// CounterState is what the rule for restarts and glitches remembers about a counter, apart from its last sample. It is
// part of the series state, or carry: [Total.Follow] returns it, and the caller passes it back in Series.State for the
// next window. The zero value means that nothing is known.
type CounterState struct {
	known   bool
	earlier bool // an earlier release has stored the state, and it has not been converted yet (see upgrade)

	// level is the value to which the counter would return after a glitch, or NaN. What has been counted since it left
	// the level is banked, plus the difference from anchor to the last value. In this form, taking back a huge spike
	// leaves no rounding error.
	level, anchor, banked float64
	// glitchOff is set if the condition of increase_if did not hold when the counter left the level.
	glitchOff bool

	// With max_rate, the counter may rise by credit, plus what it can grow in waited nanoseconds. It may drop by
	// lastChange, plus what it can grow during the step. So a change can always be undone, and a counter that stands
	// still may catch up later.
	credit, lastChange float64
	waited             int64
	// With max_rate, shift is the last change of the value that was not counted, in a refused step or a restart, or 0.
	// Unlike the level, it outlasts false readings that keep counting, so that the step back loses no growth.
	shift float64

	interval int64   // the duration of the last step in nanoseconds, or 0 if there was none
	counted  float64 // the growth that the last step counted

	mark      Mark // the mark of the last sample
	sameStart bool // a sample with an earlier time had the same start time as the last one
}

// counterStep says how much growth to count between two samples: from the earlier value up to end, plus from begin up
// to the later value. For a restart, end is the earlier value and begin is 0. If end equals begin, the growth is the
// plain difference of the samples.
type counterStep struct {
	kind       StepKind
	end, begin float64
}

func (s counterStep) counts(before, value float64) float64 {
	if s.end == s.begin {
		return value - before
	}
	if s.end == before { // it may be infinite
		return value - s.begin
	}
	return (s.end - before) + (value - s.begin)
}

// onlyIf returns s if counts is true, and otherwise a step of the same kind that counts nothing.
func (s counterStep) onlyIf(counts bool, before, value float64) counterStep {
	if counts {
		return s
	}
	return counterStep{s.kind, before, value}
}

// isBound reports whether a max_rate limits the growth of a counter, which neither 0 nor AnyDrop does.
func isBound(maxRate float64) bool { return maxRate > 0 && maxRate < AnyDrop }

// exceeds reports whether a change is larger than credit plus what max_rate allows in ns nanoseconds. A maxRate of 0
// allows everything.
func exceeds(change, credit float64, ns uint64, maxRate float64) bool {
	return isBound(maxRate) && change > credit+maxrate.MostIn(ns, maxRate)
}

func isSteady(before, value float64) bool { return math.Abs(value-before) < near*value }

// step applies the rule to a step that took ns nanoseconds. c.mark is still that of the earlier sample.
func (c *CounterState) step(before, value float64, ns uint64, l counterLimits) counterStep {
	c.waited = int64(min(uint64(c.waited)+ns, math.MaxInt64))
	if value == before {
		return counterStep{}
	}
	s, size := c.classify(before, value, ns, l)
	leaps := s.kind == StepRefused || s.kind == StepResumed
	mayBeginGlitch := leaps && math.IsNaN(c.level) || s.kind != StepTakenBack && l.isHalfOfLap(before, value)
	if mayBeginGlitch {
		c.setLevel(before, before)
	}
	if l.maxRate > 0 {
		c.noteShift(s.kind, before, value)
	}
	if before == c.level {
		c.glitchOff = c.mark.Off
	}
	if s.kind != StepTakenBack {
		s = s.onlyIf(!c.mark.Off, before, value)
	}
	if s.end != s.begin {
		if s.end != c.anchor { // both may be infinite
			c.banked += s.end - c.anchor
		}
		c.anchor = s.begin
	}
	if leaps {
		return s
	}

	c.lastChange = size
	switch {
	case s.kind == StepTakenBack || isSteady(before, value):
		c.setLevel(value, value)
	case value > before && before != c.level: // a large rise that neither leaves the level nor returns to it
		c.setLevel(math.NaN(), value)
	default: // this may be part of a glitch
		return s
	}
	c.credit = size
	c.waited = 0
	return s
}

// classify returns what a change counts, and by how much the counter has really moved if that is right.
func (c *CounterState) classify(before, value float64, ns uint64, l counterLimits) (s counterStep, size float64) {
	size = math.Abs(value - before)
	if before > 0 && value <= before/2 && !l.flickers(before, value) {
		s = counterStep{kind: StepRestart, end: before}
		size = math.Abs(value)
	} else if value < before {
		s.kind = StepCorrection
	}

	credit, allowed := c.credit, uint64(c.waited)
	distance := math.Abs(value - c.level)
	returns := distance < size && distance < near*c.level && !l.isLap(c.level, before, value)
	switch {
	case returns || l.isFalseLap(c.level, before, value):
		s = counterStep{StepTakenBack, c.anchor, c.level + c.banked}
		if c.glitchOff { // the growth during a glitch goes by the condition at its beginning
			s.begin = value + c.banked
		}
		size = distance
	case value < before:
		if modulus := c.wrapsAt(before, value, ns, l); modulus > 0 {
			return counterStep{kind: StepWrap, end: modulus}, math.Abs(modulus - before + value)
		}
		credit, allowed = c.lastChange, ns
	case l.dipsAcross(before, value):
		s = counterStep{kind: StepCorrection, begin: l.modulus}
		size = l.forward(value, before)
		credit, allowed = c.lastChange, ns
	}
	if exceeds(size, credit, allowed, l.maxRate) {
		s = c.refuse(before, value, l.maxRate)
	}
	return s, size
}

// refuse returns what a change counts that the counter cannot have made. That is nothing, unless it undoes the shift.
//
// A meter that is replaced after a leap can show any lower value, so a drop has to undo the shift to within a tenth. But
// hardly any new meter begins just above the reading of an old one, so a rise may include more growth.
func (c *CounterState) refuse(before, value, maxRate float64) counterStep {
	expected := before - c.shift
	rest := value - expected
	undoes := math.Abs(rest) < near*math.Abs(c.shift) || 0 <= rest && rest < -c.shift
	if undoes && !exceeds(math.Abs(rest), c.credit, uint64(c.waited), maxRate) {
		return counterStep{StepResumed, before, expected}
	}
	return counterStep{StepRefused, before, value}
}

// noteShift updates the shift after a step. Refused steps that follow each other are one leap.
func (c *CounterState) noteShift(kind StepKind, before, value float64) {
	switch {
	case kind == StepRefused && before == c.level:
		c.shift = value - before
	case kind == StepRefused:
		c.shift += value - before
	case kind == StepRestart:
		c.shift = -before
	case kind == StepResumed || kind == StepTakenBack:
		c.shift = 0
	}
}

// setLevel sets the level of a counter that now reads value, and leaves nothing to take back.
func (c *CounterState) setLevel(level, value float64) {
	c.level = level
	c.anchor = value
	c.banked = 0
	c.glitchOff = false
}
