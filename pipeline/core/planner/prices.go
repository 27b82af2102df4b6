package planner

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the ways of charging a counter at dated prices that give a wrong bill. A meter reads 100, 101 and 104 at
// 00:00, 01:00 and 02:00, and the hours from these times cost 1, 2 and 5. The right bill is 1 * 1 + 3 * 2 = 7.
//
//	increase(kwh) * mean(spot.price)     4 * 8/3                 ignores when the energy was used
//	increase(kwh * spot.price)           104 * 5 - 100 * 1       prices the whole reading anew
//	group_by: spot.price                 1 * 2 + 3 * 5           takes the price of the later reading

// PriceAdvice is the sentence, without its full stop, that says what to do instead.
const PriceAdvice = "To charge a counter at prices that change, compute its increase for each period in a first stage, " +
	"and look up the price in a second stage, as examples/spot-prices does"

// advisePrices returns the message of an error. It replaces the usual advice for a name outside an aggregate, which is
// mean, if the name is a dated column and the aggregate has a counter.
func (p *Plan) advisePrices(e *expression.Error) string {
	if m := e.Mistake(); m.Kind == mistake.BareField && m.BesideCounter && p.isDatedColumn(m.Subject) {
		return m.Subject + " is a column of a lookup table, and can have another value for each record. " + PriceAdvice
	}
	return e.Msg
}

func (p *Plan) isDatedColumn(name string) bool {
	return slices.ContainsFunc(p.Sources, func(s *Source) bool {
		return slices.ContainsFunc(s.columnsBehind(name), func(column string) bool {
			l, _ := s.lookupOf(column)
			return l.Spec.Since != ""
		})
	})
}

// PriceWarnings returns the warnings about dated tables that distort the results of counters. They follow from the plan.
func (p *Plan) PriceWarnings() (warnings []finding.Finding) {
	for _, source := range p.Sources {
		for _, l := range source.Lookups {
			if l.Mispricing != "" {
				f := finding.New(finding.TableShiftsSeries, "%s. %s.", l.Mispricing, PriceAdvice)
				f.AlwaysNews = true // The results are wrong, however long the spec has been deployed.
				warnings = append(warnings, f.At(p.Spec, l.Path+".since"))
			}
		}
	}
	return warnings
}

// noteMispricing completes the lookups of a compiled source.
func (d *sourceCompiler) noteMispricing() {
	for _, l := range d.Lookups {
		l.Mispricing = d.findMispricing(l)
	}
}

// findMispricing returns what goes wrong between a dated table and the counters of a compiled source, or "".
func (d *sourceCompiler) findMispricing(l *Lookup) string {
	switch {
	case l.Spec.Since == "":
	case d.feedsCounter(l):
		return "A dated row of the lookup table " + l.Spec.Name + " can change a value inside increase, rate or delta. The whole " +
			"reading of a series then jumps, and the jump counts as growth or as a reset. If the column is a factor that " +
			"rarely changes, put it into group_by, and apply it to the result of the function instead"
	case !d.plan.TakesDifferences() || !l.changesWithin(d.plan.mispricedPeriod()):
	case l.InGroups && (len(l.Spec.Key) == 0 || d.combinesWithCounter(l)):
		return "The groups come from the lookup table " + l.Spec.Name + ", whose rows change within a window. The growth " +
			"between two readings goes to the group of the later reading, so each period would get the next period's row"
	case d.combinesWithCounter(l):
		return "An aggregate combines the growth of a counter over a whole window with a value of the lookup table " +
			l.Spec.Name + ", whose rows change within a window. The result ignores when the growth happened"
	}
	return ""
}

// mispricedPeriod returns the longest time between two prices that is taken for a change within a window, in ns. Prices
// that last for a whole window usually change at its boundaries, unless an offset has moved these.
func (p *Plan) mispricedPeriod() int64 {
	if p.Spec.Window.Offset != 0 {
		return p.longestWindow()
	}
	return p.longestWindow() / 2
}

// longestWindow returns about how long the longest window size is, in ns.
func (p *Plan) longestWindow() (longest int64) {
	for _, size := range p.Spec.Sizes() {
		longest = max(longest, windowsOf(size.Window).MaxSpan())
	}
	return longest
}

// changesWithin reports whether two rows of a key begin to apply at most a duration apart, which is in ns.
func (l *Lookup) changesWithin(duration int64) bool {
	for _, versions := range l.Index.Keys() {
		for i := 1; i < len(versions); i++ {
			earlier := versions[i-1].Since
			if earlier != math.MinInt64 && uint64(versions[i].Since-earlier) <= uint64(duration) {
				return true
			}
		}
	}
	return false
}

// combinesWithCounter reports whether an aggregate has both a function of differences, and a call that depends on a lookup.
func (d *sourceCompiler) combinesWithCounter(l *Lookup) bool {
	return slices.ContainsFunc(d.plan.Aggregates, func(a aggregate) bool {
		var hasCounter, hasTable bool
		for _, call := range a.calls {
			if input := d.plan.Calls[call].Input; input >= 0 {
				hasCounter = hasCounter || slices.ContainsFunc(d.plan.Inputs[input].Kinds, stream.IsDifference)
				hasTable = hasTable || d.inputDependsOn(input, l)
			}
		}
		return hasCounter && hasTable
	})
}

func (d *sourceCompiler) inputDependsOn(input int, l *Lookup) bool {
	reads := []expression.Read{{Name: d.Inputs[input].derived.name, Type: d.Inputs[input].derived.as}}
	if arg := d.args[input]; arg != nil {
		reads = arg.checked.Reads
	}
	return slices.Contains(d.lookupsOf(&expression.Checked{Reads: reads}), l)
}
