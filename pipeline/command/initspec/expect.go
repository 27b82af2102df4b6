package initspec

// This file proposes source.expect for the fields that the results depend on, and that every sampled row has.

import (
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/finding"
)

// maxExpected limits the conditions, because each is evaluated for every row, and a record may have hundreds of fields.
const maxExpected = 20

// chooseExpected expects the groups and series first, and then the numbers.
func (p *proposal) chooseExpected() {
	if p.hasSeries() { // The spec names no fields, since each measurement has its own.
		return
	}
	var groups, numbers []*column
	for _, c := range p.columns {
		name, ok := p.reference(c)
		if !ok || p.coverage(c) < 1 {
			continue
		}
		isAggregated := slices.Contains(p.listed, c) || slices.Contains(p.counted, name)
		hasOnlyNumbers := !slices.ContainsFunc(c.cells, func(v cell) bool { return math.IsNaN(v.number) })
		switch {
		case slices.Contains(p.groupBy, name) || slices.Contains(p.neededSeries(), name):
			groups = append(groups, c)
		case isAggregated && hasOnlyNumbers:
			numbers = append(numbers, c)
		}
	}
	for _, c := range slices.Concat(groups, numbers) {
		p.expectValue(c.path.expression(p.within))
	}
}

// chooseExpectedOfText expects those fields of the layout that every sampled line has. markUnmet cannot decide
// that, because the checks try fewer records than the sample has.
func (p *proposal) chooseExpectedOfText() {
	log := p.log.With(p.layout.Fields)
	for _, name := range p.layout.Expected {
		if log.Run(name).Present() == len(p.rows) {
			p.expectValue(name)
		}
	}
}

func (p *proposal) expectValue(field string) {
	condition := field + " != nil"
	if !slices.Contains(p.unmet, condition) {
		p.expected = append(p.expected, condition)
	}
}

var ofCondition = regexp.MustCompile(`\.source\.expect(?:\[(\d+)\])?$`)

// markUnmet notes the conditions at which findings point, and reports whether there are any.
func (p *proposal) markUnmet(found []finding.Finding) (some bool) {
	for _, f := range found {
		m := ofCondition.FindStringSubmatch(f.Path)
		if m == nil {
			continue
		}
		i, _ := strconv.Atoi(m[1]) // A path without an index stands for the first condition.
		if i < len(p.expected) {
			p.unmet = append(p.unmet, p.expected[i])
			some = true
		}
	}
	return some
}

func (p *proposal) writeExpect(s *specwriter.Spec) {
	if len(p.expected) == 0 {
		return
	}
	s.Comment("Every sampled record has these fields. A record that lacks one is still counted, but its result carries " +
		"the warning unexpected-values. Remove the fields that are optional.")
	if len(p.expected) > maxExpected {
		s.Comment("Only the first %d of %d such fields are listed.", maxExpected, len(p.expected))
	}
	s.SetList("expect", p.expected[:min(len(p.expected), maxExpected)])
}
