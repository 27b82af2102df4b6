package initspec

// This file gives counters their aggregates, and writes what series.go has found.

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// counting is the choice of counters.
type counting struct {
	counted   []string        // their fields
	rising    []string        // the fields that only grow but lack the name of one, so they may also be an axis that turns
	increases [][2]string     // the aggregates of both kinds
	increased map[string]bool // the names of these
	doubtful  []string        // the fields that have only the name of one
}

// takeCounter adds the increase of a column, if it only grows and an expression can read it. It reports whether the column
// is certain to be a counter, which needs no other statistics.
func (p *proposal) takeCounter(c *column, inner path) bool {
	readable := inner.plain() && p.objects[c.path.name()] == nil && (c.quoted+c.words > 0 || p.takes(c, stream.Number))
	if !p.isCounter(c) || !readable || p.has(noCounters) {
		if p.mayBeCounter(c) || p.isCounter(c) {
			p.doubtful = append(p.doubtful, inner.String())
		}
		return false
	}
	value := c.path.expression(p.within)
	if c.words > 0 || !p.takes(c, stream.Number) {
		value = "number(" + value + ")"
	}
	name := specwriter.Unique("increase_"+shortened(resultName(inner.String())), "_", p.increased)
	p.increases = append(p.increases, [2]string{name, cmp.Or(p.wrapped[name], "increase("+value+")")})
	if !c.path.says(counterName) {
		p.rising = append(p.rising, inner.String())
		return false
	}
	p.counted = append(p.counted, inner.String())
	return true
}

// takeWraps takes the wrapping that warnings about counters advise, once for each, and reports whether there is any.
func (p *proposal) takeWraps(found []finding.Finding) (some bool) {
	for _, f := range found {
		for _, e := range f.Advice.Edits {
			name, ok := strings.CutPrefix(e.Path, "aggregates.")
			if ok && p.wrapped[name] == "" && f.Code == finding.CounterWraps {
				p.wrapped[name], some = e.Value.(string), true
			}
		}
	}
	return some
}

// neededSeries returns what tells counters apart, where groups do not. A spec has no name in both.
func (p *proposal) neededSeries() []string {
	return slices.DeleteFunc(slices.Clone(p.series), func(name string) bool { return len(p.increases) == 0 || slices.Contains(p.groupBy, name) })
}

func (p *proposal) writeSeries(s *specwriter.Spec) {
	if series := p.neededSeries(); len(series) > 0 {
		s.Comment("Each %s has its own counters, and their increases are added up. For separate results, move it "+
			"from series to group_by.", strings.Join(series, " and "))
		s.SetList("series", series)
	}
}

func (p *proposal) writeAggregates(s *specwriter.Spec) {
	if len(p.doubtful) > 0 {
		s.Comment("These fields may be counters, for which a mean is not useful: %s. To measure their growth, use "+
			"increase() under aggregates, and list the device field in series.", few(p.doubtful))
	}
	if len(p.counted) > 0 {
		s.Comment("These fields only grow, so they are treated as counters, and the results show their increase: %s.", few(p.counted))
	}
	if len(p.rising) > 0 {
		s.Comment("These fields only grow in the sample, so the results also show their increase: %s. If one is not a counter, "+
			"remove its aggregate.", few(p.rising))
	}
	if len(p.increases) > 0 && len(p.wrapped) > 0 {
		s.Comment("The counters in the sample wrap around. Check the second argument of wrapping, " +
			"which is the value at which a counter returns to 0.")
	}
	if len(p.increases) > 0 {
		s.SetMap("aggregates", p.increases)
	}
}
