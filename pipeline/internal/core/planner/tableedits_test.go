package planner_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/lookup"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// These hashes are stored in commits. If they changed, an upgrade would look like an edit of every table.
func TestStoredTableMarks(t *testing.T) {
	plan, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
		p.Sources[0].Lookups = []spec.Lookup{{
			Name: "tariff", File: "tariffs.csv", Key: []spec.LookupKey{{Column: "plan", Field: "plan"}}, Since: "from",
			Table: lookup.Of("tariffs.csv", []string{"plan", "from", "price", "note"},
				[]string{"home", "2025-01-01", "0.25", "old"},
				[]string{"home", "2026-01-01", "0.30", "new"}),
		}}
		p.Aggregates = []spec.Named{{Name: "cost", Text: "sum(kwh * tariff.price)"}}
	}), planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	const june2025 = 1_750_000_000e9
	marks := planner.Open(plan).Sources[0].TableMarks(june2025)
	const stored = "section 13: 88cbe9e0d039e8c12f8c8fa6"
	if got := fmt.Sprintf("section %d: %x", checkpoint.SectionTables, checkpoint.TablesSection(marks)); got != stored {
		t.Errorf("a commit stores %q, want %q", got, stored)
	}
}
