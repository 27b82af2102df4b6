package serieschecks

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/maxrate"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// argument is a counter or gauge of the spec, with what is known of it in all series.
type argument struct {
	planner.Followed
	plan     *planner.Plan
	checks   []*check        // that apply to it
	reported *[]finding.Code // shared with the same argument in the other window sizes
	young    int             // series whose baselines matter

	inRollup    bool
	finestOfAll float64         // the least finest of its tracks, or 0
	negative    *NegativeWindow // the first one that no track has seen

	// unfitRestarts counts the restarts of all series that fit no wrap.
	unfitRestarts int

	// For counting.
	increase func(*functions.Total) (float64, bool)
	total    functions.Total
	series   functions.Series
}

// newArgument returns an argument of a plan. For a rollup, inFirstSize is the same argument in the first window size.
func newArgument(plan *planner.Plan, f planner.Followed, inFirstSize *argument) *argument {
	increase, _ := functions.Lookup("increase")
	a := &argument{Followed: f, plan: plan, increase: increase.OfTotal, reported: new([]finding.Code)}
	if inFirstSize != nil {
		a.inRollup = true
		a.reported = inFirstSize.reported
	}
	a.total = functions.Total{Kind: f.Kind, MaxGap: plan.DifferenceGap, MaxRate: f.MaxRate, Modulus: f.Modulus}
	for i := range checks {
		if checks[i].applies(a) {
			a.checks = append(a.checks, &checks[i])
		}
	}
	return a
}

type fieldID struct {
	source int
	name   string
}

// argumentsOf returns what the operations follow of a field.
func (o *Observer) argumentsOf(source int, f stream.Field) []*argument {
	all, ok := o.fields[fieldID{source, f.Name}]
	if !ok {
		for i, followed := range o.plan.FollowedOf(f) {
			var inFirstSize *argument
			if o.isRollup() {
				inFirstSize = o.firstSize.argumentsOf(source, f)[i]
			}
			all = append(all, newArgument(o.plan, followed, inFirstSize))
		}
		o.fields[fieldID{source, f.Name}] = all
	}
	return all
}

// rewritten returns the aggregates that have the argument, with other calls. A call stays if with returns "".
func (a *argument) rewritten(with func(planner.Use) string) (edits []advice.Edit) {
	for _, u := range a.Uses {
		call := with(u)
		if call == "" {
			continue
		}
		i := slices.IndexFunc(edits, func(e advice.Edit) bool { return e.Path == u.Path })
		if i < 0 {
			i, edits = len(edits), append(edits, advice.Edit{Path: u.Path, Value: u.Aggregate})
		}
		if strings.Contains(call, " / ") && u.Aggregate != u.Call {
			call = "(" + call + ")"
		}
		edits[i].Value = strings.ReplaceAll(edits[i].Value.(string), u.Call, call)
	}
	return edits
}

// anyDrop is the argument that makes every drop a restart.
const anyDrop = `"any_drop"`

// withMaxRate returns the aggregates with a max_rate, which is a number or anyDrop.
func (a *argument) withMaxRate(rate string) []advice.Edit {
	return a.rewritten(func(u planner.Use) string { return call(u.Function, a.written(), u.Condition, rate) })
}

// withModulus returns the aggregates with wrapping, or with another modulus if they have it.
func (a *argument) withModulus(modulus float64) []advice.Edit {
	return a.rewritten(func(u planner.Use) string {
		return call(u.Function, wrapping(a.Text, modulus), u.Condition, a.maxRate())
	})
}

// written is the argument as calls have it.
func (a *argument) written() string { return wrapping(a.Text, a.Modulus) }

// wrapping writes a counter with its modulus, unless that is 0.
func wrapping(counter string, modulus float64) string {
	if modulus == 0 {
		return counter
	}
	return call("wrapping", counter, strconv.FormatFloat(modulus, 'f', -1, 64))
}

// isTooFast reports whether a step exceeds max_rate by itself, without the slack that earlier steps can give it.
func (a *argument) isTooFast(s step) bool {
	return isBounded(a) && math.Abs(s.change()) > maxrate.MostIn(uint64(s.length()), a.MaxRate)
}

// askMaxRate ends a sentence that asks for a max_rate. It names no number, because the samples of one series do not show
// what all devices can do, and growth above a limit that is too low is lost.
func (a *argument) askMaxRate() string {
	const most = "the most that any of these devices can count per second"
	if a.MaxRate > 0 {
		return "check that max_rate is " + most
	}
	ask := "find out " + most + ", and pass that as max_rate, the last argument of " + a.Uses[0].Function
	if a.At == "operations" {
		ask += ". " + needsAggregate
	}
	return ask
}

const needsAggregate = "Entries under operations cannot take arguments, so replace this operation with an aggregate"

// call writes a call with those of the arguments that are not "".
func call(function string, args ...string) string {
	return function + "(" + strings.Join(slices.DeleteFunc(args, func(arg string) bool { return arg == "" }), ", ") + ")"
}

// maxRate is the max_rate as calls have it, or "".
func (a *argument) maxRate() string {
	if a.MaxRate == 0 {
		return ""
	}
	if a.MaxRate >= functions.AnyDrop {
		return anyDrop
	}
	return strconv.FormatFloat(a.MaxRate, 'g', -1, 64)
}
