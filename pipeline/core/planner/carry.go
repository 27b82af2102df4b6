package planner

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles what reaches from one window into the next: series, max_gap, window.empty, and the
// functions of counters and gauges.

// The defaults of max_gap, ns. That of differences outlasts a holiday, and two months.
const (
	defaultMaxGap        = int64(24 * 3600e9)
	defaultDifferenceGap = 62 * defaultMaxGap
)

// maxGapOf is max_gap, ns. Its default lets a series that reports once per window miss a report.
func maxGapOf(p spec.Pipeline, w stream.Windows, least int64) int64 {
	return cmp.Or(int64(p.MaxGap), max(least, 2*min(w.MaxSpan(), math.MaxInt64/2)))
}

// compileSeries adds the names of series to the key of a group state, after those of group_by.
func (p *Plan) compileSeries(compilers []*sourceCompiler) (errs spec.Errors) {
	p.Keys = len(p.Groups)
	for i, written := range p.Spec.Series {
		at := fmt.Sprintf("series[%d]", i)
		if slices.Contains(p.Spec.GroupBy, written) {
			errs = append(errs, p.Spec.Errorf(at,
				"%s is also in group_by, which already separates the series. Remove it from either series or group_by",
				written))
			continue
		}
		errs = append(errs, p.addSeries(compilers, at, written)...)
	}
	return errs
}

// addSeries adds a value to the key of a group state.
func (p *Plan) addSeries(compilers []*sourceCompiler, at, written string) spec.Errors {
	p.Keys++
	name, entries := stream.ObjectOf(written)
	for _, d := range compilers {
		if wrong := d.addGroup(at, name, entries); wrong != "" {
			return spec.Errors{p.Spec.Errorf(at, "%s", wrong)}
		}
	}
	return nil
}

// seriesFunctions tells users which functions follow a series. A test compares it with the table of functions.
const seriesFunctions = "increase, increase_if, rate, delta, integral or time_weighted_mean"

// compileCarry decides whether the plan carries anything, and refuses settings that have no use without.
func (p *Plan) compileCarry(compilers []*sourceCompiler) (errs spec.Errors) {
	follows, byClock := len(p.CarriedFunctions()) > 0, p.Spec.Window.Kind() == spec.KindClock
	errs = p.checkBaseline()
	p.Carries, p.FollowsInside = byClock && (follows || p.Spec.Window.Empty), !byClock && follows
	p.FollowsAcross = byClock && follows
	p.MaxGap = maxGapOf(p.Spec, p.Windows, defaultMaxGap)
	if p.DifferenceGap = p.MaxGap; p.has(stream.IsDifference) {
		p.DifferenceGap = maxGapOf(p.Spec, p.Windows, defaultDifferenceGap)
	}
	if len(p.Spec.Series) > 0 && !follows {
		errs = append(errs, p.Spec.Errorf("series", "applies only to %s, which this pipeline does not use. Remove "+
			"this setting, or use group_by to get one result per series", seriesFunctions))
	}
	if p.Spec.MaxGap > 0 && !byClock && !follows {
		errs = append(errs, p.Spec.Errorf("max_gap",
			"with window.from, this setting applies only to %s, which this pipeline does not use. Remove it", seriesFunctions))
	} else if p.Spec.MaxGap > 0 && byClock && !p.Carries {
		errs = append(errs, p.Spec.Errorf("max_gap",
			"applies only to window.empty and to %s, which this pipeline does not use. Remove this setting", seriesFunctions))
	}
	if p.Carries {
		p.CarryMark = checkpoint.MarkOfCarry(p.Spec)
	}
	if p.Spec.Window.Empty && byClock {
		p.trackPresence(compilers)
	}
	return errs
}

// presenceCall is what window.empty follows. Its argument has a value in every record, so its last sample says
// until when a group is known. Stored snapshots and carries name it by that argument.
const presenceCall = "delta(0)"

// trackPresence adds the presenceCall, unless the spec has the same call.
func (p *Plan) trackPresence(compilers []*sourceCompiler) {
	_, calls, _ := p.parser().ParseAggregates(presenceCall)
	written := len(p.Calls)
	i, _ := callCompiler{p, "window.empty", compilers}.compile(calls[0], expression.Number) // a constant has no errors
	p.Calls[i].presence = i >= written
}

// refuseElements refuses a function that follows a series, if its argument has several values at a time.
func (cc callCompiler) refuseElements(c *expression.Call) spec.Errors {
	if !c.Function.Kind.Carried() || !hasEvery(c) {
		return nil
	}
	return spec.Errors{cc.Spec.ErrorAt(cc.at, c.Offset, "%s takes one value per record, not all elements of an array. "+
		"Set within in the source so that each element becomes a row, and set series to the field that identifies an "+
		"element", c.Function.Name)}
}

// CarriedFunctions names the functions of the spec that depend on earlier windows.
func (p *Plan) CarriedFunctions() []string { return p.functionsOf(functions.Kind.Carried) }

// FunctionOf returns the name of the function in the call with an index, or "" for the presenceCall.
func (p *Plan) FunctionOf(call int) string {
	if p.Calls[call].presence {
		return ""
	}
	return p.Calls[call].name
}

// reachOfSample returns for how long after a sample the results of its series depend on it, in ns. The next sample may
// come after the longest gap, and rate then repeats that step for a while if the series is silent again.
func (p *Plan) reachOfSample() int64 {
	if !slices.Contains(p.CarriedFunctions(), "rate") {
		return p.DifferenceGap
	}
	hold := min(functions.LongestHold(float64(p.MaxSpan())), math.MaxInt64/2)
	return stream.Plus(p.DifferenceGap, min(int64(hold), p.DifferenceGap))
}

// leadIn returns how far the plan looks back. It is called after addStarts, which finds out whether counters have start times.
func (p *Plan) leadIn() checkpoint.LeadIn {
	return checkpoint.LeadIn{Least: p.leastLeadIn(), Reach: p.reachOfSample(), CountsFirstSamples: p.CountsFirstSamples()}
}

// leastLeadIn returns how long before its first window a new pipeline reads at least, in ns. That suffices for a series that
// reports once an hour. With rate, such a series needs two samples, since a window without any repeats its last step.
func (p *Plan) leastLeadIn() int64 {
	switch {
	case !p.FollowsAcross:
		return 0
	case slices.Contains(p.CarriedFunctions(), "rate"):
		return 2 * 3600e9
	}
	return 3600e9
}

// has reports whether a function of the spec reads some kinds of accumulator.
func (p *Plan) has(wanted func(functions.Kind) bool) bool { return len(p.functionsOf(wanted)) > 0 }

// functionsOf names the functions of the spec that read some kinds of accumulator, sorted.
func (p *Plan) functionsOf(wanted func(functions.Kind) bool) (names []string) {
	for _, fn := range p.Operations {
		if wanted(fn.Kind) {
			names = append(names, fn.Name)
		}
	}
	for _, c := range p.Calls {
		if c.Input >= 0 && !c.presence && wanted(p.Inputs[c.Input].Kinds[c.Slot]) {
			names = append(names, c.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Lasts reports whether a sample still holds at the start of a window, and its group is still known.
func (p *Plan) Lasts(sample, start int64) bool {
	return sample != stream.None && (sample >= start || uint64(start)-uint64(sample) < uint64(p.MaxGap))
}
