package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file gives a result the warning ValuesUnfit if one of its values does not fit the type in sink.types, or is infinite
// in a format that has no infinity. The result keeps the value, and only its encoder writes null. The warning is added here,
// because digests and backfills compare the warnings of results before anything is encoded. A long that fits, but may have
// been rounded, gives LongRounded.

// fitChecker checks the results of a plan whose sink cannot hold every value.
type fitChecker struct {
	plan *planner.Plan
	// lacksInfinity is true for JSON and line protocol.
	lacksInfinity bool
	// fields are those for which out and typing were made. Shards of different sinks can have different ones.
	fields  [][]stream.Field
	out     stream.Output
	typing  stream.Typing
	misfits []stream.Misfit // scratch memory
}

// newFitChecker returns nil if every value fits the sink of the plan.
func newFitChecker(plan *planner.Plan) *fitChecker {
	lacksInfinity := plan.Spec.Sink.Format.Schemaless()
	if len(plan.Spec.Sink.Types) == 0 && !lacksInfinity {
		return nil
	}
	return &fitChecker{plan: plan, lacksInfinity: lacksInfinity}
}

// check adds the warning to a result that needs it. fields lists, for each source, the fields whose operations it has.
func (c *fitChecker) check(r *stream.Result, fields [][]stream.Field) {
	if len(c.plan.Spec.Sink.Types) > 0 {
		c.checkTypes(r, fields)
	}
	if c.lacksInfinity && c.hasInfinity(r) {
		r.Warnings |= stream.ValuesUnfit
	}
}

// hasInfinity reports whether a result has an infinite value. One that is declared a string does not count, because it is
// written as "+Inf" or "-Inf", like an infinite group.
func (c *fitChecker) hasInfinity(r *stream.Result) bool {
	for source, values := range r.Fields {
		for i, number := range values {
			if isInfinite(number) && (c.typing.Fields == nil || stream.TypeAt(c.typing.Fields[source], i) != stream.KeyText) {
				return true
			}
		}
	}
	isInfiniteItem := func(item functions.Item) bool { return isInfinite(item.Number) }
	for i, number := range r.Aggregates {
		hasInfinity := isInfinite(number) || slices.ContainsFunc(r.Items(i), isInfiniteItem)
		if hasInfinity && stream.TypeAt(c.typing.Aggregates, i) != stream.KeyText {
			return true
		}
	}
	return slices.ContainsFunc(r.Arrays, func(a stream.ArrayResult) bool { return slices.ContainsFunc(a.Values, isInfinite) })
}

func isInfinite(number float64) bool { return math.IsInf(number, 0) }

// checkTypes is the part of check for a plan with sink.types.
func (c *fitChecker) checkTypes(r *stream.Result, fields [][]stream.Field) {
	if c.typing.Fields == nil || !slices.EqualFunc(c.fields, fields, isSameList) {
		c.fields = slices.Clone(fields)
		c.out = c.plan.NamesOf(fields)
		c.typing = c.out.Typing()
		c.typeTwins()
	}
	c.misfits = c.typing.AppendMisfits(c.misfits[:0], &c.out, r)
	if len(c.misfits) > 0 {
		r.Warnings |= stream.ValuesUnfit
	}
	if c.hasRoundedLong(r) {
		r.Warnings |= stream.LongRounded
	}
}

// hasRoundedLong reports whether a value that is declared long is too large to be exact. Group values are always exact.
func (c *fitChecker) hasRoundedLong(r *stream.Result) bool {
	for source, values := range r.Fields {
		for i, typ := range c.typing.Fields[source] {
			if typ == stream.KeyInteger && i < len(values) && isRoundedLong(values[i]) {
				return true
			}
		}
	}
	isRoundedItem := func(item functions.Item) bool { return isRoundedLong(item.Number) }
	for i, typ := range c.typing.Aggregates {
		number, _ := r.Aggregate(i)
		if typ == stream.KeyInteger && (isRoundedLong(number) || slices.ContainsFunc(r.Items(i), isRoundedItem)) {
			return true
		}
	}
	return false
}

// isRoundedLong is false for a number that does not fit a long at all, because that is written as null.
func isRoundedLong(number float64) bool {
	return stream.MayBeRounded(number) && stream.FitsResult(number, nil, stream.KeyInteger)
}

// typeTwins gives the second of two twins the types of the first, unless it has its own. It is written under the name
// of the first in a result that has no values of that one.
func (c *fitChecker) typeTwins() {
	operations := len(c.out.Operations)
	for _, twins := range c.out.Twins {
		types := c.typing.Fields[twins.Source]
		for op := range min(operations, len(types)) {
			if minus := twins.Minus*operations + op; types[minus] == 0 {
				types[minus] = types[twins.Plus*operations+op]
			}
		}
	}
}

// isSameList reports whether two lists are the same memory. A list of fields only ever grows at its end.
func isSameList(a, b []stream.Field) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
