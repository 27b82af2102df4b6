package serieschecks

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file warns when a window takes back growth that an earlier one was written with.
//
// With one sample in each window, 1001, 1002, 1350, 1003 give 1, 348 and -347. The sum is right, but two results are
// not. The second need not be negative, because the window's own growth can hide what it takes back.

// setBack notices a window in which a counter gets below what had been counted when the window began.
type setBack struct {
	counted float64 // in the current window
	drop    step    // the step that has counted least, of those after which counted was negative
	dipped  bool    // a later step of the window has undone drop

	found  step    // the drop of the first such window
	result float64 // of that window
}

// fewFlickers is how far a flickering value can fall in one window, in its last digit.
const fewFlickers = 2.5

// IsFlicker reports whether the fall of a counter between two readings is only a flicker of their last digit. It uses nothing
// that a worker has learned about the counter, so that a backfill comes to the same answer.
func IsFlicker(fall, from, to float64) bool {
	return fall <= fewFlickers*lastDigit(from, to) || isOneStep(fall, to)
}

// isOneStep reports whether a fall looks like the resolution of a coarse or scaled counter, because the reading is a large
// multiple of it, as 30.3 is of 0.3. A fall of 1 or more needs a larger multiple, since people correct totals by round numbers.
// A large fall is never excused, because a needless warning does less harm than a clean result that is far off.
func isOneStep(fall, reading float64) bool {
	steps := math.Round(reading / fall)
	isTiny := steps >= 1000 && fall < 100 || steps >= 100 && fall < 1
	return isTiny && math.Abs(reading/fall-steps) < 1e-3
}

func (b *setBack) see(t *track, s step) {
	if b.found.number > 0 {
		return
	}
	if s.opens && b.takesBack(t) {
		b.found, b.result = b.drop, b.counted
		return
	}
	if s.opens {
		*b = setBack{}
	}
	b.counted += s.counted
	switch {
	case b.counted < 0 && s.counted < b.drop.counted:
		b.drop = s
		b.dipped = false
	case b.drop.kind != functions.StepTakenBack && s.counted > -b.drop.counted/2:
		b.dipped = true
	}
}

// takesBack judges the current window. A dip that begins and ends inside it does no harm.
func (b *setBack) takesBack(t *track) bool {
	if b.drop.number == 0 {
		return false
	}
	isTiny := t.isLastDigit(b.drop, -b.drop.counted)
	if isTiny {
		return b.counted < fewFlickers*b.drop.counted
	}
	return !b.dipped || b.counted < 0 && !t.isLastDigit(b.drop, -b.counted)
}

func (b *setBack) judge(t *track) *diagnosis {
	drop, result := b.found, b.result
	if drop.number == 0 && b.takesBack(t) {
		drop, result = b.drop, b.counted
	}
	if drop.number == 0 || !t.hasSettled(drop) {
		return nil
	}
	// The sign corrected knows more about a large drop, and reports it if it lasts.
	if drop.isLargeCorrection() && !t.hasOutlasted(drop) {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("went %s, which was counted as %s. That takes back growth which was already written, "+
			"and leaves its window with an increase of %s", drop, number(drop.counted), number(result)),
		cure:   t.cureSetBack(drop.kind == functions.StepCorrection),
		urgent: true,
	}
}

func (a *argument) cureSetBack(mayBeCrash bool) string {
	cure := "If the value was corrected, the sum over all windows is right. If a reading is invalid, exclude it with where. "
	if mayBeCrash {
		cure += ifCrashes + ". "
	}
	return cure + "If the meter has glitches, or was set back or replaced, " + a.askMaxRate()
}

// NegativeWindow is a window in which a series of a counter has a negative increase. Package windows finds these in all
// series, which covers those that are not watched, and a spike just before the worker started.
type NegativeWindow struct {
	// Input is the number of the counter's input. If it is a field under operations, Source and Field identify it instead.
	Input, Source int
	Field         string
	// Key and Values are what Shard.Series gets for the series.
	Key    string
	Values []stream.GroupValue
	// From and To are the first and the last sample that the window has used.
	From, To functions.Point
	Increase float64
}

// Negative notes a window that is about to be written. The report waits for Shard.Close, when the checks have seen the
// same windows and may have found the cause.
func (s *Shard) Negative(w NegativeWindow) {
	a := s.counterOf(w)
	if s.isRollup() || a == nil || !hasCorrections(a) || a.negative != nil {
		return
	}
	series := s.series[w.Key]
	isWatched := series != nil && series.tracks[a] != nil && series.first <= w.From.Time
	resolution := max(lastDigit(w.From.Value, w.To.Value), a.finestOfAll)
	if !isWatched && -w.Increase > fewFlickers*resolution {
		a.negative = &w
		s.negatives = append(s.negatives, a)
	}
}

func (o *Observer) counterOf(w NegativeWindow) *argument {
	all := o.arguments
	if w.Field != "" {
		all = o.fields[fieldID{w.Source, w.Field}]
	}
	for _, a := range all {
		if isCounter(a) && (w.Field != "" || a.Input == w.Input) {
			return a
		}
	}
	return nil
}

// reportNegatives adds the findings for the windows that Negative has noted.
func (s *Shard) reportNegatives() {
	for _, a := range s.negatives {
		if w := a.negative; a.isNews(&setBackCheck) {
			s.report(a, setBackCheck.code, s.topic, w.Values, &diagnosis{
				symptom: fmt.Sprintf("went from %s to %s in a window whose increase is %s. That takes back growth which was "+
					"already written", number(w.From.Value), number(w.To.Value), number(w.Increase)),
				cure: a.cureSetBack(false),
			})
		}
	}
	s.negatives = nil
}

// isLastDigit reports whether an amount that a step has taken back is only one unit of the counter's resolution. That is
// the last decimal of its values, or its smallest rise, since a rain gauge counts in steps of 0.3.
func (t *track) isLastDigit(s step, amount float64) bool {
	if amount <= flickerSize*lastDigit(s.from.Value, s.to.Value) {
		return true
	}
	if t.finest == 0 {
		return amount <= max(s.from.Value, t.Modulus)/1000
	}
	isWholeSteps := math.Abs(math.Remainder(s.from.Value, amount)) <= amount/20
	return isWholeSteps && math.Abs(amount-t.finest) <= t.finest/20
}
