package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// This file checks having and top, which decide which results a sink gets.

// checkHaving reports a change of having or top that is more than another spelling.
func (c *change) checkHaving(sinks []string) {
	check := func(path string, old, next meaning) {
		if c.isRedefined(old, next) {
			c.report(finding.New(finding.ValuesChanged, "The setting %s changes from %s to %s, which affects which "+
				"results are written to %s. This also applies to the windows that are open now.",
				path, shown(old.String()), shown(next.String()), list(sinks)), path)
		}
	}
	check("having", c.base.havingMeaning(), c.next.havingMeaning())
	check("top", c.base.topMeaning(), c.next.topMeaning())
}

func (v *version) havingMeaning() meaning {
	having := v.Plan.Having
	if having == nil {
		return meaning{}
	}
	return meaningOf(having.Tree, literal)
}

// topMeaning leaves out top.rank, which is reported like any other field of the results.
func (v *version) topMeaning() meaning {
	top := v.Spec.Top
	if top == nil {
		return meaning{}
	}
	write := func(parts []string) string {
		return specfields.TopText(&spec.Top{N: top.N, By: parts[0], Per: top.Per, Ties: top.Ties})
	}
	return composed(write, meaningOf(v.Plan.TopBy.Tree, literal))
}

func (v *version) leavesOutResults() bool { return v.Plan.LeavesOutResults() }

// unknownResultNames compares the names in having and top.by with the schemas of the topics. If there are recent
// records, their trial does that instead.
func (v *version) unknownResultNames() []finding.Finding {
	if !v.leavesOutResults() {
		return nil
	}
	var names []string
	for _, topics := range v.bySink() {
		_, columns, err := v.output(topics, v)
		if err != nil || slices.ContainsFunc(topics, func(t *topic) bool { return !t.known() }) {
			return nil
		}
		names = append(names, columnNames(columns)...)
	}
	if len(names) == 0 {
		return nil
	}
	return localrun.UnknownNames(v.Plan, names)
}
