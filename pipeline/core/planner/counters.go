package planner

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles what tells a counter that began at 0 from one that was only not seen before: OTLP's start
// times, and baseline.

func isCounter(k functions.Kind) bool { return k == functions.Counter }

// HasCondition reports whether the second argument of an input is the condition of a counter. A sample counts
// without one too: if it were left out, the step after it would count by the condition of the sample before.
func (p *Plan) HasCondition(input int) bool {
	return p.Inputs[input].Paired && slices.ContainsFunc(p.Inputs[input].Kinds, isCounter)
}

// Starts are the columns that say when the counter of a row has started.
type Starts struct {
	Time        int // it is Absent if start times are ignored
	Monotonic   int // it has no value for a gauge, whose start time means nothing
	Temporality int // a column of texts
}

// addStarts adds the start times as the last input, without accumulators. So a group state that keeps its records
// as they are keeps these too. They are compared with event times, so they count only beside the point's own time.
func (p *Plan) addStarts(compilers []*sourceCompiler) {
	for _, d := range compilers {
		if d.Spec.Format.HasExtra(spec.StartTimeField) && d.hasOwnTime() && p.has(isCounter) {
			d.Starts = &Starts{
				Time:        d.column(spec.StartTimeField, stream.Number),
				Monotonic:   d.column(spec.MonotonicField, stream.Number),
				Temporality: d.column("temporality", stream.Text),
			}
			if d.Spec.IgnoreStartTimes {
				d.Starts.Time = Absent
			}
			p.Starts = len(p.Inputs)
		}
	}
	if p.Starts == Absent {
		return
	}
	p.Inputs = append(p.Inputs, input{inputID: inputID{of: startTimes}})
	for _, d := range compilers {
		d.args, d.Inputs = append(d.args, nil), append(d.Inputs, Argument{meaning: meaningOfNumber(digest(startTimes)), Slot: Absent})
	}
}

const startTimes = "start times"

func (s *Source) hasOwnTime() bool { return s.Spec.Time == nil || s.Spec.Time.Field == spec.OwnTime }

// undescribedInputs is how many inputs a snapshot without a description has: those releases read no start times,
// and had no expect.
func (p *Plan) undescribedInputs() int {
	if p.Starts == Absent {
		return len(p.Inputs) - len(p.Failures)
	}
	return p.Starts
}

// counterFunctions tells users which functions read a counter. A test compares it with the table of functions.
const counterFunctions = "increase, increase_if and rate"

func (p *Plan) checkBaseline() spec.Errors {
	switch kind := p.Spec.Window.Kind(); {
	case p.Spec.Baseline != spec.BaselineZero:
	case !p.has(isCounter):
		return spec.Errors{p.Spec.Errorf("baseline",
			"applies only to %s, which this pipeline does not use. Remove this setting", counterFunctions)}
	case kind != spec.KindClock:
		return spec.Errors{p.Spec.Errorf("baseline", "cannot be used with window.%s, which keeps no series state "+
			"between windows. Remove this setting. For a counter that restarts with each window, use `last(x)`", kind)}
	}
	return nil
}

// CountsFirstSamples reports whether the first sample of a counter can count. Results then depend on the pipeline's
// first window.
func (p *Plan) CountsFirstSamples() bool {
	return p.Starts != Absent || p.Spec.Baseline == spec.BaselineZero
}

// Since says which counters are new, if the pipeline's first sample has this time. All sizes take the first
// window of the shortest, so that they add up.
func (p *Plan) Since(first int64) functions.Since {
	since := functions.Since{Starts: p.shortest.Pane(first), Zero: math.MaxInt64}
	if p.Spec.Baseline == spec.BaselineZero {
		since.Zero = p.shortest.FirstEnd(since.Starts)
	}
	return since
}

// MaxRate returns the max_rate of an input's counter, or 0.
func (p *Plan) MaxRate(input int) float64 {
	if input >= len(p.Inputs) {
		return 0
	}
	return p.Inputs[input].maxRate
}

// Modulus returns the value at which an input's counter wraps around, or 0.
func (p *Plan) Modulus(input int) float64 {
	if input >= len(p.Inputs) {
		return 0
	}
	return p.Inputs[input].modulus
}

// Marks returns the inputs that have the condition and the start times of an accumulator, or Absent.
func (p *Plan) Marks(input, slot int) (condition, starts int) {
	switch {
	case !isCounter(p.KindsOf(input)[slot]):
		return Absent, Absent
	case input < len(p.Inputs) && p.Inputs[input].Paired:
		return p.Inputs[input].Y, p.Starts
	}
	return Absent, p.Starts
}

// TakesDifferences reports whether results can depend on samples from long before their windows.
func (p *Plan) TakesDifferences() bool { return p.Carries && p.has(stream.IsDifference) }

// DifferencesOf reports whether the differences of an input's samples count, and whether it is a counter.
func (p *Plan) DifferencesOf(input int) (count, counter bool) {
	kinds := p.KindsOf(input)
	presence := slices.ContainsFunc(p.Calls, func(c call) bool { return c.presence && c.Input == input })
	return !presence && slices.ContainsFunc(kinds, stream.IsDifference), slices.ContainsFunc(kinds, isCounter)
}
