package simulation

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file draws having and top over the values that the results of a spec have.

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
	return all
}

// drawFilters gives the specs having, top or both. A rollout may add, remove or change them.
func (s *script) drawFilters(d dice) {
	shape := d.Uint64()
	shift := 0
	if s.next != nil && d.chance(25) {
		s.drawFilter(d, pick(d, &s.spec, s.next), 0)
		return
	}
	s.eachSpec(func(p *spec.Pipeline) {
		s.drawFilter(newDice(shape, 0), p, shift)
		shift = d.IntN(3)
	})
}

// drawFilter draws the filters of one spec. With the same dice, another shift changes only the threshold and n.
func (s *script) drawFilter(d dice, p *spec.Pipeline, shift int) {
	p.Updates = spec.Updates{} // The spec refuses them with top and with most conditions (see earlyalerts_test.go).
	measures := measuresOf(p)
	if canRank(p) && d.chance(70) {
		m := pick(d, measures...)
		sign := pick(d, 1.0, -1.0)
		p.Top = &spec.Top{N: 1 + (d.IntN(2)+shift)%3, By: fmt.Sprint(sign, " * ", m.text)}
		s.overResults[p.Top.By] = func(g followedGroup) float64 { return sign * g.measure(m.text) }
	}
	if p.Top != nil && d.chance(50) {
		return
	}
	m := pick(d, measures...)
	threshold := m.thresholds[(d.IntN(len(m.thresholds))+shift)%len(m.thresholds)]
	form := pick(d, havingForms...)
	p.Having = fmt.Sprintf(form.text, m.text, threshold)
	s.overResults[p.Having] = func(g followedGroup) float64 {
		switch value := g.measure(m.text); {
		case math.IsNaN(value):
			return form.ifMissing
		case value >= threshold:
			return form.ifReached
		}
		return 1 - form.ifReached
	}
}

// canRank reports whether a spec may have top.
func canRank(p *spec.Pipeline) bool {
	return len(p.GroupBy) > 0 && p.Window.Session == 0 && p.Shard != spec.ShardPartition
}

// havingForms compare a measure with a threshold.
var havingForms = []struct {
	text                 string
	ifReached, ifMissing float64
}{
	{"%s >= %v", 1, nan},
	{"%s < %v", 0, nan},
	{"not (%s < %v)", 1, nan},
	{"%s >= %v or %[1]s == nil", 1, 1},
}

// measure computes a measure under the spec that is being judged.
func (g followedGroup) measure(text string) float64 {
	return named(measuresOf(&g.s.spec), func(m measure) bool { return m.text == text }).of(g)
}
