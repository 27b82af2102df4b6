package openwindows

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says where counters, gauges and empty windows begin without the samples of earlier windows.

// series needs positions whose carry was loaded.
func (z size) series() (all []Cost) {
	var reset, begun windows
	var why, results []string
	for _, pos := range z.positions {
		c := pos.Carry
		if c == nil || c.CommittedThrough == stream.None && c.Baselines == "" {
			continue
		}
		first := z.after(max(z.closedOf(pos), 0))
		switch old, _ := pos.Checkpoint.Carried(); {
		case changes(pos) && (old == 0 || c.Baselines == "" && (len(c.Table.Series()) > 0 || pos.Lacks.Columns != nil)):
			added := z.Baselines(c.Table)
			if slices.ContainsFunc(added, func(name string) bool { return slices.Contains(pos.Lacks.Results, name) }) {
				first = z.after(pos.Lacks.Through)
			}
			if len(added) > 0 && slices.ContainsFunc(pos.Takeover.Changed, checkpoint.MayAddState) {
				begun.add(z.Sink(pos.Topic), first.closed, first.through)
				results = append(results, added...)
			}
		case c.Baselines != "" && z.closedOf(pos) != stream.None:
			reset.add(z.Sink(pos.Topic), first.closed, first.through)
			why = append(why, c.Baselines)
		}
	}
	if reset.exist() {
		all = append(all, z.cost(finding.SeriesReset, reset, "series start over with %s, because %s. As a result, %s", z.name(reset), list(sorted(why)), startingOver(z.Plan)))
	}
	if results = sorted(results); begun.exist() {
		all = append(all, note(z.cost(finding.ValuesMissing, begun, "%s %s %s at the first sample of each series, "+
			"so %s can lack what came before that sample",
			verb(len(results) == 1, "result field", "result fields"), list(results), verb(len(results) == 1, "begins", "begin"), z.name(begun))))
	}
	return all
}

// startingOver says what a plan's results lack if its series have no earlier samples.
func startingOver(p *planner.Plan) string {
	var effects []string
	if functions := p.CarriedFunctions(); len(functions) > 0 {
		effects = append(effects, list(functions)+verb(len(functions) == 1, " counts", " count")+" only from the next sample of each series")
	}
	if p.Spec.Window.Empty {
		effects = append(effects, "a group gets empty results only after its next record")
	}
	return strings.Join(effects, ", and ")
}
