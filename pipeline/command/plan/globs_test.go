package plan_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/acls"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
)

// A spec file cannot have a backslash in a topic, but a pipeline that a Go program has built can.
func TestEscapeMakesATopicAGlob(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		plans := []*planner.Plan{testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Sources = []spec.Source{{Path: "source", Topics: []string{`eu\.sales`, `us\.sales`}, Format: spec.FormatJSON}}
			p.Sink.Format = spec.FormatJSON
		})}
		if !plans[0].Matches("eu.sales", nil) {
			t.Fatal("a worker would not read eu.sales")
		}
		w := world.New(t, 1, map[string]int32{"eu.sales": 1})
		cfg := program.Config(w, "plan")
		cfg.Registries = nil
		if all := acls.ForRun(cfg, plans); !slices.ContainsFunc(all, func(a acls.ACL) bool { return a.Name == "eu" && a.Prefixed }) {
			t.Errorf("no ACL covers eu.sales: %v", all)
		}
		report, err := plan.Preview(t.Context(), cfg, plans, nil, plan.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(report.Findings, func(f finding.Finding) bool { return f.Code == finding.PatternUnused }) {
			t.Errorf("plan does not say that us.sales is missing: %v", report.Findings)
		}
	})
}
