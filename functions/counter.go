package functions

import "math"

// This file follows one counter through one window, by the rule of steps.go.

// counter is the state of one series while its samples in a window are processed. The growth between two unusual steps,
// such as resets, is added as a single difference. The result is therefore the same whichever of the samples in between
// a track has dropped.
type counter struct {
	CounterState
	total *Total
	last  Point
	from  float64 // the growth from this value to the last one is not in sum yet
	sum   extended

	counts bool  // at least one step ends in the window
	began  int64 // when the first such step began, in ns since the epoch
	lead   int64 // the longest step from a start time to a first sample, in ns

	// untimed says that began is of no use for the rate. Either a delta point has counted whose time it does not include,
	// or this is only a part of the series.
	untimed bool
}

func (t *Total) addCounter(s *Series, at int) (state CounterState) {
	c, plain := counter{total: t, untimed: t.partial}, t.MaxRate == 0 && t.Modulus == 0 && len(s.Marks) == 0
	for i := 0; i < len(s.Points); i++ {
		if plain && i >= 2 && i <= at {
			i = t.passRise(s.Points[:at+1], i)
		} else if plain && i >= 2 {
			i = t.passRise(s.Points, i)
		}
		switch p, mark := s.Points[i], s.mark(i); {
		case i == 0 && s.Continues:
			c.resume(s)
		case i == 0 || t.isGap(c.last.Time, p.Time):
			c.first(p, mark, s.Since)
		case plain && c.mark == mark && c.risesSteadily(p.Value):
			c.rise(p)
		default:
			c.next(p, mark)
		}
		if i == at {
			state = c.CounterState
		}
	}
	c.sum.addDifference(c.from, c.last.Value)
	t.sum.add(c.sum)
	c.addRate(&s.Sequence)
	return state
}

// passRise skips the middle of a steady rise, and returns the index of the next point to process, which is i or later.
// As in a track, only the first step and the last two steps of such a rise matter.
func (t *Total) passRise(points []Point, i int) int {
	end, from := i-2, points[i-2].Time
	for ; end+1 < len(points); end++ {
		if a, b := points[end], points[end+1]; b.Value <= a.Value || b.Time == a.Time || t.isGap(from, b.Time) {
			break
		}
	}
	return max(end-2, i)
}

// resume continues from the last sample before the window. If the series state has only that sample's value, the
// condition of the next sample is used in place of its own.
func (c *counter) resume(s *Series) {
	c.CounterState, c.last, c.from = s.State, s.Points[0], s.Points[0].Value
	if !c.known {
		c.forget(Mark{Off: s.mark(min(1, len(s.Points)-1)).Off})
	} else if c.earlier {
		c.upgrade(c.last.Value, c.total.MaxRate)
	}
}

// forget resets the state to that of a counter with only one sample, which has the given mark.
func (c *counter) forget(mark Mark) {
	c.CounterState = CounterState{known: true, level: math.NaN(), mark: mark}
}

// first processes a sample that has no predecessor, because it is the first of its series or follows a gap. The sample
// is only a baseline, unless the counter is known to have started at 0.
func (c *counter) first(p Point, mark Mark, since *Since) {
	c.sum.addDifference(c.from, c.last.Value)
	c.forget(mark)
	c.last, c.from = p, p.Value
	c.total.LastStep = StepPlain
	if from, ok := c.total.beganAtZero(p, mark, since); ok {
		if !mark.Off {
			c.from = 0
		}
		c.total.LastStep = StepStarted
		c.untimed = c.untimed || !c.counts && mark.IsDelta() && from == p.Time
		c.lead = max(c.lead, p.Time-from)
		c.noteStep(from, p.Time, p.Value)
	}
}

// beganAtZero reports whether the full value of a counter's first sample counts as growth, and from which time that
// growth is measured. If the start time is unknown or more than a window ago, from is the sample's own time, because a
// process is often older than its counters.
func (t *Total) beganAtZero(p Point, mark Mark, since *Since) (from int64, ok bool) {
	start := int64(mark.startTime())
	// After a gap, an older counter may have been counted before.
	hasStart := start != 0 && mark.startTime() < float64(p.Time) && !t.isGap(start, p.Time)
	switch {
	case hasStart && (mark.IsDelta() || since != nil && float64(since.Starts) <= mark.Start):
		ok = !exceeds(math.Abs(p.Value), 0, apart(start, p.Time), t.MaxRate)
		if p.Time-start > t.End-t.Start {
			return p.Time, ok
		}
		return start, ok
	case mark.IsDelta():
		return p.Time, true
	}
	return p.Time, since != nil && p.Time >= since.Zero && !exceeds(p.Value, 0, apart(since.Starts, p.Time), t.MaxRate)
}

// next counts the step from the last sample to p, which is the next sample of the series.
func (c *counter) next(p Point, mark Mark) {
	t, before := c.total, c.last.Value
	s, decided := c.announced(p, mark)
	if decided {
		s = s.onlyIf(!c.mark.Off, before, p.Value)
		c.CounterState = CounterState{known: true, level: math.NaN(), interval: c.interval, counted: c.counted}
	} else {
		s = c.step(before, p.Value, apart(c.last.Time, p.Time), t.limits())
		c.sameStart = mark.Start == c.mark.Start && (c.sameStart || p.Time > c.last.Time)
		if p.Value < before && t.MaxRate == 0 {
			t.Resets++
		}
	}
	t.LastStep = s.kind
	c.noteStep(c.last.Time, p.Time, s.counts(before, p.Value))
	if s.end != s.begin {
		c.sum.addDifference(c.from, s.end)
		c.from = s.begin
	}
	c.last, c.mark = p, mark
}

// risesSteadily reports whether the step to value is a small rise that cannot be the return from a glitch.
func (c *counter) risesSteadily(value float64) bool {
	belowLevel := c.last.Value < c.level
	return value > c.last.Value && !belowLevel && isSteady(c.last.Value, value)
}

// rise is a faster form of next for the commonest step, which is a steady rise without marks, max_rate or a modulus.
func (c *counter) rise(p Point) {
	c.setLevel(p.Value, p.Value)
	c.lastChange = p.Value - c.last.Value
	c.credit = c.lastChange
	c.waited = 0
	c.sameStart = c.sameStart || p.Time > c.last.Time
	c.total.LastStep = StepPlain
	c.noteStep(c.last.Time, p.Time, c.lastChange)
	c.last = p
}

// announced returns the step to p if the sample's mark or "any_drop" decides it, so that the rule is not needed.
func (c *counter) announced(p Point, mark Mark) (s counterStep, decided bool) {
	before, maxRate := c.last.Value, c.total.MaxRate
	switch {
	case mark.Start == 0:
	case mark.Start == NotMonotonic:
		return counterStep{}, true
	case mark.IsDelta() && c.isSentAgain(p, mark):
		return counterStep{kind: StepSentAgain}, true
	case mark.IsDelta() || c.hasNewStart(p, mark):
		if !exceeds(math.Abs(p.Value), 0, c.timeToGrow(p, mark), maxRate) {
			return counterStep{kind: StepStarted, end: before}, true
		}
		return counterStep{StepRefused, before, p.Value}, mark.IsDelta()
	}
	if c.total.limits().isWrap(before, p.Value) {
		s = counterStep{kind: StepWrap, end: c.total.Modulus}
	} else if p.Value < before {
		s = counterStep{kind: StepRestart, end: before}
	}
	return s, maxRate >= AnyDrop
}

// isSentAgain reports whether p has the time, the value and the start time of the last sample. A point that starts at
// its own time covers no interval that would identify it. The collector's count connector, for example, sends many equal
// ones for logs that are stamped in seconds.
func (c *counter) isSentAgain(p Point, mark Mark) bool {
	return p == c.last && mark.startTime() == c.mark.startTime() && mark.startTime() != float64(p.Time)
}

// timeToGrow returns the most nanoseconds in which p can have grown from 0. A delta point may have started before the
// last sample, for example if several senders share a series.
func (c *counter) timeToGrow(p Point, mark Mark) uint64 {
	from := c.last.Time
	if start := mark.startTime(); start != 0 && start < float64(from) {
		from = int64(start)
	}
	return apart(from, p.Time)
}

// hasNewStart reports whether the start time of p shows that the counter has restarted since the last sample. Start
// times are rounded to float64, so the samples' times are rounded too for the comparison.
//
// A collector reports the counters of other programs with its own start time, and their values continue when it
// restarts. So a value that continues is a restart only if the previous start had a single point, like a job that
// reports once in each run. With "any_drop", sameStart is never set, so every new start time is trusted.
func (c *counter) hasNewStart(p Point, mark Mark) bool {
	isNew := mark.Start != c.mark.Start && float64(c.last.Time) <= mark.Start && mark.Start < float64(p.Time)
	// A lifetime total hardly doubles in one step. If it ever does, the error is smaller than that step.
	continues := c.last.Value <= p.Value && p.Value <= 2*c.last.Value
	return isNew && (!continues || !c.sameStart)
}

// noteStep records a step, from which addRate later computes the rate. Samples with the same time count as one step.
func (c *counter) noteStep(from, to int64, counted float64) {
	if !c.counts {
		c.counts, c.began = true, from
	}
	if from == to {
		c.counted += counted
	} else {
		c.interval, c.counted = to-from, counted
	}
}

// LongestHold returns how long a series without new samples may keep its last rate, which is two windows or ten minutes,
// whichever is longer. Both durations are in nanoseconds.
func LongestHold(windowSize float64) float64 { return max(2*windowSize, 600e9) }

// addRate adds the rate of the series to the total. It divides the growth by the time between the samples rather than
// by the window's length, because scrapes are not evenly spaced. A series that began or ended inside the window is
// divided by the window's length, since the rates of many short-lived series would otherwise add up to too much.
func (c *counter) addRate(s *Sequence) {
	t, sum := c.total, c.sum
	size, interval := float64(t.End-t.Start), float64(c.interval)
	ns := c.last.Time - c.began
	switch silent := float64(t.Start - c.last.Time); {
	case c.counts && (ns == 0 || c.untimed || c.fallsShort(s, size-float64(ns))):
		ns = t.End - t.Start
	case c.counts:
	case silent+size <= 2*interval && silent < LongestHold(size):
		sum, ns = extended{pair{c.counted, 0}, c.counted}, c.interval
	default:
		return
	}
	c.noteFall(sum)
	if ns > 0 { // an open window has no length at its first instant
		t.rated = true
		t.rates.add(sum.perSecond(ns))
	}
}

// noteFall sets Total.LastFall, given the growth of the series.
func (c *counter) noteFall(growth extended) {
	mayFall := c.mark.Start < 0 // delta points, and sums that are not monotonic
	if grown, _ := growth.value(true); grown < 0 && !mayFall {
		c.total.LastFall = -grown
	}
}

// fallsShort reports whether a series has begun or ended inside the window. That is assumed if the nanoseconds that its
// steps lack of the window's length are more than twice its longest step.
func (c *counter) fallsShort(s *Sequence, lacks float64) bool {
	if lacks <= 2*float64(max(c.interval, c.lead)) {
		return false
	}
	for i := 1; i < len(s.Points); i++ {
		from, to := s.Points[i-1].Time, s.Points[i].Time
		if !c.total.isGap(from, to) && lacks <= 2*float64(to-from) && lacks <= 2*float64(s.longestStep(from, to)) {
			return false
		}
	}
	return true
}
