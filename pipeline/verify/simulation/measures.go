package simulation

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file computes the expressions of having and top.by from the records of a group.

// resultExpressions has the expressions of having and top.by in the judge's own form, by their text.
type resultExpressions map[string]resultExpression

// resultExpression is a multiple of a number, a comparison of a number with a threshold, or a combination of conditions.
type resultExpression struct {
	// One of these names the number.
	measure string // the text of a measure
	outcome string // the name of an outcome, which needs nothing but the samples

	factor     float64 // if it is not 0, the value is this multiple of the number
	comparison comparison

	allOf, anyOf []resultExpression // Each has two conditions, which never lack a value.
}

// comparison gives ifReached for a number at or above its threshold, and the opposite for a lower one.
type comparison struct{ threshold, ifReached, ifMissing float64 }

// of returns the value for a group. A condition gives 1 or 0, and a missing value is NaN.
func (e resultExpression) of(g followedGroup) float64 {
	value := func(operand resultExpression) float64 { return operand.of(g) }
	switch {
	case e.allOf != nil:
		return min(value(e.allOf[0]), value(e.allOf[1]))
	case e.anyOf != nil:
		return max(value(e.anyOf[0]), value(e.anyOf[1]))
	case e.factor != 0:
		return e.factor * e.number(g)
	}
	switch n := e.number(g); {
	case math.IsNaN(n):
		return e.comparison.ifMissing
	case n >= e.comparison.threshold:
		return e.comparison.ifReached
	}
	return 1 - e.comparison.ifReached
}

func (e resultExpression) number(g followedGroup) float64 {
	if e.outcome != "" {
		return outcomeNamed(e.outcome).of(g.samples)
	}
	return named(measuresOf(&g.s.spec), func(m measure) bool { return m.text == e.measure }).of(g)
}

// measure is a number that follows from a result.
type measure struct {
	text       string
	of         func(followedGroup) float64
	thresholds []float64
}

// measuresOf returns measures of the count, operations, aggregates and groups of a spec.
func measuresOf(p *spec.Pipeline) []measure {
	small := []float64{1, 2, 3}
	wide := []float64{0, 3, 100, 300}
	operationOf := func(op string, field func(sample) float64) func(followedGroup) float64 {
		return func(g followedGroup) float64 { return operation(&g.s.spec, op, column(g.samples, field)) }
	}
	count := measure{"count", func(g followedGroup) float64 { return float64(len(g.samples)) }, small}
	// Only some schemas have b, so a worker may not have met that field yet.
	all := []measure{count, count, {"count_b", operationOf("count", fieldB), small}}
	if slices.Contains(p.Operations, "mean") {
		all = append(all, measure{"mean_a", operationOf("mean", fieldA), wide}, measure{"mean_b", operationOf("mean", fieldB), wide})
	}
	for i, n := range p.Aggregates {
		switch n.Name {
		case "nb", "hot", "kinds", "avg", "span", "mid", "cost", "factors", "scaled":
			of := func(g followedGroup) float64 { return g.s.withoutCarry().answerOf(g.samples).aggregates[i] }
			all = append(all, measure{n.Name, of, slices.Concat(small, wide)})
		case "delta", "integral", "time_weighted_mean": // The judge knows increase and rate only within bounds.
			f := named(followedAggregates, func(f followedAggregate) bool { return f.function == n.Name })
			all = append(all, measure{n.Name, func(g followedGroup) float64 { return g.total(f.function, f.argument) }, []float64{0, 1}})
		}
	}
	if i := slices.Index(p.GroupBy, "meter.site"); i >= 0 {
		length := func(g followedGroup) float64 {
			if value := split(g.id)[i]; value != "" {
				return float64(len(value) - len("t"))
			}
			return nan
		}
		all = append(all, measure{"len(meter.site)", length, small})
	}
	return append(all, pooledMeasures(p)...)
}
