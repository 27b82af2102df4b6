package simulation

import (
	"fmt"

	"github.com/aggrun/aggrun/spec"
)

// This file draws having and top over the values that the results of a spec have.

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
		s.overResults[p.Top.By] = resultExpression{measure: m.text, factor: sign}
	}
	if p.Top != nil && d.chance(50) {
		return
	}
	m := pick(d, measures...)
	threshold := m.thresholds[(d.IntN(len(m.thresholds))+shift)%len(m.thresholds)]
	form := pick(d, havingForms...)
	p.Having = fmt.Sprintf(form.text, m.text, threshold)
	form.threshold = threshold
	s.overResults[p.Having] = resultExpression{measure: m.text, comparison: form.comparison}
}

// canRank reports whether a spec may have top.
func canRank(p *spec.Pipeline) bool {
	return len(p.GroupBy) > 0 && p.Window.Session == 0 && p.Shard != spec.ShardPartition
}

// havingForms compare a measure with a threshold.
var havingForms = []struct {
	text string
	comparison
}{
	{"%s >= %v", comparison{ifReached: 1, ifMissing: nan}},
	{"%s < %v", comparison{ifReached: 0, ifMissing: nan}},
	{"not (%s < %v)", comparison{ifReached: 1, ifMissing: nan}},
	{"%s >= %v or %[1]s == nil", comparison{ifReached: 1, ifMissing: 1}},
}
