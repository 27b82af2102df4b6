package functions

import "math"

// This file decides how much each step of a counter counts as growth. A step is the change from one sample to the next.
// Real counters dip, read 0 for a moment, spike, wrap around and reset. The rules never look ahead, because a window
// may end at any sample. They count what is most likely, and take it back if the next change shows that it was a
// glitch. That way, the results of consecutive windows always add up.
//
// For example, a counter reads 1000, 1001, 0, 1002. The drop to 0 is taken for a reset, which counts nothing. The step
// to 1002 returns to the old level of 1001, so it counts 1 rather than 1002.

// CounterState is what the rules for resets and glitches remember about a counter, apart from its last sample. It is
// part of the series state, or carry: [Total.Follow] returns it, and the caller passes it back in Series.State for the
// next window. The zero value means that nothing is known.
type CounterState struct {
	known   bool
	changed bool // the value has changed since the first sample

	// level is the value to which the counter would return after a glitch. Without max_rate, it is the last value that
	// was reached by a small rise, or NaN, and it survives one other change. With max_rate, it is what the counter
	// would have read without its last reset or jump, at the moment when it actually read anchor.
	level, anchor float64
	still         int64 // with max_rate, the nanoseconds since the counter last grew

	interval int64   // the duration of the last step in nanoseconds, or 0 if there was none
	counted  float64 // the growth that the last step counted

	mark Mark // the mark of the last sample
	// glitchOff is set if the condition did not hold for the step that may have begun a glitch. That step was not
	// counted, so a return to the level has nothing to take back.
	glitchOff bool
}

// counterStep says how much growth to count between two samples: from the earlier value up to end, plus from begin up
// to the later value. For a reset, end is the earlier value and begin is 0. If end equals begin, the growth is the
// plain difference of the samples.
type counterStep struct {
	end, begin float64
	takesBack  bool
}

func resetAfter(before float64) counterStep { return counterStep{end: before} }

// These are the thresholds of guess, the rule for counters without max_rate. The first two are fractions of the level.
const (
	smallChange = 0.02 // the limit for a rise or a dip to count as small
	nearAbove   = 0.1  // how far above the level a value may be and still count as a return to it
	leastLevel  = 1 / smallChange
)

// guess is the rule for counters without max_rate. A drop is a reset, unless it is a small dip from the level. A value
// that returns to near the level ends a glitch, and the counter continues from the level.
func (c *CounterState) guess(before, value float64) counterStep {
	if value == before {
		return counterStep{}
	}
	if !c.changed && before > leastLevel && (1-smallChange)*before <= value && value < before {
		c.level = before // the first change is a dip
	}
	level := c.level
	c.changed = true
	if off := value - level; -smallChange*level <= off && off <= nearAbove*level {
		switch {
		case before == level && value < before:
			c.level = value
			return counterStep{}
		case before != level && math.Abs(off) < math.Abs(value-before):
			if c.level = value; before < level {
				return counterStep{begin: level, takesBack: true} // it was no reset
			}
			return counterStep{takesBack: true}
		}
	}
	s, counted := counterStep{}, value-before
	if c.glitchOff = c.mark.Off; value < before {
		s, counted = resetAfter(before), value
	}
	if counted < smallChange*value {
		c.level = value
	} else if level != before {
		c.level = math.NaN()
	}
	return s
}

// wrap is the value at which 32-bit counters wrap around to 0.
const wrap = 1 << 32

// mostIn returns how much a counter can grow in ns nanoseconds. A shorter time than one second counts as one second,
// because timestamps are often rounded to seconds.
func mostIn(ns uint64, maxRate float64) float64 { return maxRate * max(float64(ns)/1e9, 1) }

// bound is the rule for counters with max_rate. A change that would exceed that rate is not counted as growth.
func (c *CounterState) bound(before, value float64, ns uint64, maxRate float64) (s counterStep) {
	still := min(uint64(c.still)+ns, math.MaxInt64)
	most, mostSinceGrowth := mostIn(ns, maxRate), mostIn(still, maxRate)
	change, level := value-before, c.level
	if before != c.anchor {
		level += before - c.anchor
	}
	switch {
	case c.level == c.anchor && 0 <= change && change <= most:
	case value < before && before < wrap && wrap-before+value <= most && most < wrap:
		s, c.level, c.anchor = counterStep{end: wrap}, value, value
	case value < before && value <= most:
		s, c.level, c.anchor, c.glitchOff = resetAfter(before), before+value, value, c.mark.Off
	case math.Abs(change) > max(most, math.Abs(value-level)) && math.Abs(value-level) <= mostSinceGrowth:
		s, c.level, c.anchor = counterStep{before, level, true}, value, value
	case -most <= change && change <= mostSinceGrowth:
	default: // a spike, or another meter
		s, c.level, c.anchor, c.glitchOff = counterStep{end: before, begin: value}, before, value, c.mark.Off
	}
	if c.level == c.anchor { // so rounding cannot move the level away from the value
		c.level, c.anchor = value, value
	}
	if c.still = int64(still); s.counts(before, value) != 0 {
		c.still = 0
	}
	return s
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

// restarts reports whether the start time of sample p shows that the counter has restarted since the sample before.
// Start times are rounded to float64, so the samples' times are rounded too for the comparison. That matters for OTLP's
// delta sums, where a start time equals the time of the previous sample.
func restarts(before Point, was Mark, p Point, is Mark) bool {
	return is.Start != was.Start && is.Start != 0 && float64(before.Time) <= is.Start && is.Start < float64(p.Time)
}
