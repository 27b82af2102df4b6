package serieschecks

import (
	"fmt"
	"regexp"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the signs of values that hold for longer than they were true. A 0 may hold for any time: it is what a
// device reports before it is switched off.

// hold is how long a value held.
type hold struct {
	value  float64
	length int64
}

// longer returns the hold of a step if that is longer than h, and of another value than 0.
func (h hold) longer(value float64, length int64) hold {
	if value != 0 && length > h.length {
		return hold{value, length}
	}
	return h
}

// holding is the step from the last sample to the present, since a device that has failed sends no next one.
func (t *track) holding() step {
	s := step{from: t.last, to: t.last, nullSince: t.nullSince}
	s.to.Time = t.now
	return s
}

// held is how long the first value of a step holds.
func (t *track) held(s step) int64 { return min(s.length(), t.plan.MaxGap) }

// pastNull notices a value that holds on while its device reports that it has none. Where that is frequent, the
// records without a value are about something else.
type pastNull struct{ hold }

const rareNulls = 10 // steps for each one with nulls

func (p *pastNull) see(t *track, s step) {
	if s.nullSince != stream.None {
		p.hold = p.longer(s.from.Value, s.from.Time+t.held(s)-s.nullSince)
	}
}

var plainName = regexp.MustCompile(`^[\w.$]+(\([\w.$]+\))?$`)

func (p *pastNull) judge(t *track) *diagnosis {
	now := *p
	if now.see(t, t.holding()); now.length < hour || rareNulls*max(t.interrupted, 1) > t.steps {
		return nil
	}
	x := t.Text
	if !plainName.MatchString(x) {
		x = "(" + x + ")"
	}
	return &diagnosis{
		symptom: fmt.Sprintf("was assumed to stay at %s for %s after a record in which it was missing",
			number(now.value), about(now.length)),
		cure:  "If a missing value means that the device is off, write",
		edits: t.rewritten(func(u planner.Use) string { return call(u.Function, x+" ?? 0") }),
	}
}

// tooLong notices a device that reports regularly, and falls silent.
type tooLong struct {
	hold
	steps   int
	longest int64 // step before the hold
}

const (
	fewRegular = 50
	farLonger  = 10
)

func (l *tooLong) see(t *track, s step) {
	switch {
	case l.length > 0:
	case l.steps >= fewRegular && l.longest > 0 && s.from.Value != 0 && t.held(s)/farLonger > l.longest:
		l.hold = hold{s.from.Value, t.held(s)}
	default:
		l.steps, l.longest = l.steps+1, max(l.longest, s.length())
	}
}

func (l *tooLong) judge(t *track) *diagnosis {
	now := *l
	if now.see(t, t.holding()); now.length == 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("was assumed to stay at %s for %s without a new sample, "+
			"although no earlier value was held for more than %s", number(now.value), about(now.length), duration(l.longest)),
		cure:  "If such a gap means that the device has failed, write",
		edits: []advice.Edit{{Path: "max_gap", Value: duration(3 * l.longest)}},
	}
}

// inRollup notices a value that outlasts the default max_gap of the first window size, and not that of a rollup.
type inRollup struct{ hold }

func (r *inRollup) see(_ *track, s step) { r.hold = r.longer(s.from.Value, s.length()) }

func (r *inRollup) judge(t *track) *diagnosis {
	if len(t.plan.Rollups) == 0 {
		return nil
	}
	now, longest := *r, t.plan.Rollups[len(t.plan.Rollups)-1]
	if now.see(t, t.holding()); now.length <= t.plan.MaxGap || longest.MaxGap <= t.plan.MaxGap {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("was %s, and then had no sample for more than %s. "+
			"The %s rollup keeps using that value, but the %s windows do not, so they do not add up to the rollup",
			number(now.value), words.Nanoseconds(t.plan.MaxGap), longest.Spec.Window.Length(), t.plan.Spec.Window.Length()),
		cure:  "Set max_gap so that all window sizes hold a value equally long. For example, write",
		edits: []advice.Edit{{Path: "max_gap", Value: duration(longest.MaxGap)}},
	}
}
