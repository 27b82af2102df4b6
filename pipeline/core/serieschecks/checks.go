package serieschecks

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the table of checks. To add one, write a sign, add its row here, and its code to package finding.

// check is a row of the table.
type check struct {
	code    finding.Code
	applies func(*argument) bool
	sign    func() sign
	scope   scope
	unless  []finding.Code // these explain its symptom too, and have a better cure
}

// scope says what a check draws its conclusion from.
type scope int

const (
	anySamples scope = iota
	manySteps        // of a counter that follows the rule (see followsRule)
	oneStep          // of such a counter. The report waits until it is clear that the series does not mix several counters.
)

// sign is what a check remembers of one track.
type sign interface {
	see(*track, step)
	// judge returns nil if all is well. It is asked at the end of windows, and changes nothing.
	judge(*track) *diagnosis
}

// diagnosis is what a check has found.
type diagnosis struct {
	symptom string // follows the name of the series
	cure    string // a sentence without its full stop, which leads to the edits if there are any
	edits   []advice.Edit
	// urgent is set if the report should not wait to rule out mixed counters, as long as the counter has fallen only once.
	urgent bool
}

var checks = []check{
	{finding.CounterWraps, isCounter, of[wraps], manySteps, nil},
	{finding.CounterWraps, hasModulus, of[aboveModulus], manySteps, nil},
	{finding.CounterLapsMissed, hasModulus, of[missedLaps], oneStep, []finding.Code{finding.CounterDrops, finding.CounterWraps}},
	{finding.CounterDrops, isCounter, of[drops], manySteps, nil},
	{finding.LifetimeCounted, isCounter, of[lifetime], oneStep, pooled},
	{finding.RestartsTakenBack, hasCorrections, of[takenBack], oneStep, pooled},
	{finding.RestartsTakenBack, hasCorrections, of[shortRuns], oneStep, pooled},
	{finding.StartTimeIgnored, hasCorrections, of[ignoredStart], oneStep, []finding.Code{finding.CounterDrops, finding.RestartsTakenBack}},
	{finding.CounterCorrected, hasCorrections, of[corrected], oneStep, misreadDrops},
	{finding.RestartInSteps, hasCorrections, of[gradualRestart], oneStep, misreadWraps},
	setBackCheck,
	{finding.CounterJump, isUnbounded, of[jump], oneStep, misreadWraps},
	{finding.CounterJump, hasModulus, of[falseWrap], oneStep, misreadWraps},
	{finding.MaxRateTooLow, isBounded, of[oftenRefused], anySamples, pooled},
	{finding.RiseRefused, isBounded, of[refused], oneStep, []finding.Code{finding.CounterDrops, finding.MaxRateTooLow}},
	{finding.CounterOutOfOrder, isCounter, of[disordered], oneStep, pooled},
	{finding.PointsDropped, isCounter, of[doubtfulRetry], anySamples, nil},
	{finding.PointsRetried, isCounter, of[retried], anySamples, []finding.Code{finding.PointsDropped}},
	{finding.CounterForgotten, isCounter, of[gap], manySteps, pooled},
	{finding.CounterConditional, isConditional, of[conditional], anySamples, nil},
	{finding.CounterPauses, isCounter, of[pauses], anySamples, []finding.Code{finding.CounterDrops, finding.CounterConditional}},
	{finding.CounterInPartitions, isCounter, of[scattered], manySteps, pooled},
	{finding.ReadingsOnBoundary, inFirstSize(isDifference), of[boundary], anySamples, pooled},
	{finding.BaselinesLost, inFirstSize(hasBaselines), of[baseline], anySamples, pooled},
	{finding.RateOfEvents, inFirstSize(hasRate), of[events], anySamples, pooled},
	{finding.HeldPastNull, isHeld, of[pastNull], anySamples, nil},
	{finding.HeldTooLong, isHeld, of[tooLong], anySamples, []finding.Code{finding.HeldPastNull}},
	{finding.HeldInRollup, inFirstSize(isHeld), of[inRollup], anySamples, []finding.Code{finding.HeldPastNull, finding.HeldTooLong}},
}

var setBackCheck = check{finding.CounterSetBack, hasCorrections, of[setBack], oneStep, misreadDrops}

// pooled counters show nearly every symptom.
var pooled = []finding.Code{finding.CounterDrops}

// misreadDrops are the findings that already explain a negative step.
var misreadDrops = append([]finding.Code{finding.RestartsTakenBack, finding.CounterCorrected}, misreadWraps...)

// misreadWraps are the findings that already explain any large step.
var misreadWraps = []finding.Code{finding.CounterDrops, finding.CounterWraps, finding.CounterLapsMissed}

// of returns a sign that has seen nothing.
func of[S any, P interface {
	*S
	sign
}]() sign {
	return P(new(S))
}

func isCounter(a *argument) bool     { return a.Kind == functions.Counter }
func isHeld(a *argument) bool        { return a.Kind == functions.Held }
func isDifference(a *argument) bool  { return !isHeld(a) }
func isBounded(a *argument) bool     { return hasCorrections(a) && a.MaxRate > 0 }
func isUnbounded(a *argument) bool   { return isCounter(a) && a.MaxRate == 0 }
func isConditional(a *argument) bool { return isCounter(a) && a.When != "" }

func hasCorrections(a *argument) bool { return isCounter(a) && a.MaxRate < functions.AnyDrop }

func hasModulus(a *argument) bool { return a.Modulus > 0 }

// inFirstSize keeps a check away from rollups, because its conclusion depends on the size of the windows.
func inFirstSize(applies func(*argument) bool) func(*argument) bool {
	return func(a *argument) bool { return !a.inRollup && applies(a) }
}

func hasBaselines(a *argument) bool { return isCounter(a) && !a.plan.CountsFirstSamples() }

func hasRate(a *argument) bool {
	return slices.ContainsFunc(a.Uses, func(u planner.Use) bool { return u.Function == "rate" })
}

// judge asks the checks that have not reported the argument yet.
func (t *track) judge() {
	t.judged = true
	if t.inRollup && !t.hasLate { // The first size has the same samples, and judges them sooner.
		return
	}
	mayBePooled := !t.ended && t.falls > 0 && t.steps < stepsPerDrop*min(t.falls+1, fewDrops)
	for i, c := range t.checks {
		if !t.isNews(c) {
			continue
		}
		if t.pending[i] == nil {
			t.pending[i] = t.signs[i].judge(t)
		}
		d := t.pending[i]
		if d != nil && (c.scope != oneStep || !mayBePooled || d.urgent && t.spells <= 1) {
			t.series.shard.report(t.argument, c.code, t.partition.Topic, t.series.values, d)
		}
	}
}

// isNews reports whether neither a check nor one that explains its symptom has reported the argument.
func (a *argument) isNews(c *check) bool {
	reported := func(code finding.Code) bool { return slices.Contains(*a.reported, code) }
	return !reported(c.code) && !slices.ContainsFunc(c.unless, reported)
}

// hasFound reports whether the check with a code has found its symptom in the track.
func (t *track) hasFound(code finding.Code) bool {
	i := slices.IndexFunc(t.checks, func(c *check) bool { return c.code == code })
	return i >= 0 && t.pending[i] != nil
}

// mostOfCode limits the findings of a check. A topic can have hundreds of fields with the same symptom.
const mostOfCode = 5

// report adds a finding, unless another argument has led to the same cure.
func (s *Shard) report(a *argument, code finding.Code, topic string, values []stream.GroupValue, d *diagnosis) {
	*a.reported = append(*a.reported, code)
	o := s.firstSize
	earlier := slices.DeleteFunc(slices.Clone(o.found), func(f finding.Finding) bool { return f.Code != code })
	if len(earlier) == mostOfCode || slices.ContainsFunc(earlier, func(f finding.Finding) bool { return repeats(f, d) }) {
		return
	}
	if a.At == "operations" && len(d.edits) > 0 && d.edits[0].Path == a.Uses[0].Path {
		d.cure = needsAggregate + ". " + d.cure
	}
	subject := a.Text
	if name := seriesName(o.plan, values); name != "" {
		subject = fmt.Sprintf("%s of series %s", subject, name)
	}
	f := finding.New(code, "In topic %s, %s %s. %s", topic, subject, d.symptom, d.cure).
		Keyed(a.Text).On(topic).At(o.plan.Spec, a.At)
	f = f.Quoting(subject+" "+d.symptom, a.Text+" shows a problem. "+f.Headline()+" (`--format text` shows the samples)")
	if advised := o.plan.Spec.Advise(d.edits...); !advised.IsZero() {
		f.Message += " " + advised.String()
		f = f.Advising(advised)
	}
	f.Message += "."
	o.found = append(o.found, f)
}

// repeats reports whether an earlier finding of the same code has said all that d would. A cure without edits is
// the same for every argument.
func repeats(f finding.Finding, d *diagnosis) bool {
	return slices.EqualFunc(f.Advice.Edits, d.edits, func(a, b advice.Edit) bool { return a.Path == b.Path })
}
