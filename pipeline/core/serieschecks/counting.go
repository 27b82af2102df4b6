package serieschecks

import (
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// counting asks increase what each step of a counter counts, so that its rules are in one place.
type counting struct {
	state functions.CounterState
	start float64 // of the last sample; see functions.Mark
}

// count completes a step. If the later sample says that the counter has started again, the step leads from 0.
func (c *counting) count(a *argument, s *step, mark functions.Mark) {
	was := c.start
	c.start = mark.Start
	total, series := &a.total, &a.series
	total.Reset()
	series.Reset()
	if s.from.Time == stream.None { // There is no step yet, but the rule has to learn the first start time.
		total.Start, total.End = s.to.Time, s.to.Time+1
		series.Append(s.to, mark)
		series.Continues = false
		c.state = total.Follow(series, 0)
		return
	}
	s.newStart = mark.Start != was && mark.Start > 0 && mark.Start >= float64(s.from.Time)
	s.hasStart = mark.IsDelta() && mark.Start != functions.DeltaPoint
	total.Start, total.End = s.from.Time, s.to.Time+1
	series.Append(s.from, functions.Mark{Start: was})
	series.Append(s.to, mark)
	series.Continues, series.State = true, c.state
	c.state = total.Follow(series, 1)
	s.counted, _ = a.increase(total)
	s.kind = total.LastStep
	if s.kind == functions.StepStarted {
		s.from.Value = 0
	}
	if a.Modulus > 0 {
		s.unwrap(a.Modulus)
	}
}

// unwrap notes whether the step was counted across the wrap. To the signs, a wrap that the spec states is a plain rise.
func (s *step) unwrap(modulus float64) {
	added := s.counted - s.change()
	mayCross := s.kind == functions.StepWrap || s.kind == functions.StepCorrection || s.kind == functions.StepTakenBack
	if !mayCross || math.Abs(math.Abs(added)-modulus) > modulus/1e9 {
		return
	}
	s.lap = math.Copysign(modulus, added)
	if s.kind == functions.StepWrap {
		s.kind = functions.StepPlain
	}
}
