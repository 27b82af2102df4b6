package planner_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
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
	marks := plan.Sources[0].TableMarks(june2025)
	const stored = "section 13: 88cbe9e0d039e8c12f8c8fa6"
	if got := fmt.Sprintf("section %d: %x", checkpoint.SectionTables, checkpoint.TablesSection(marks)); got != stored {
		t.Errorf("a commit stores %q, want %q", got, stored)
	}

	k := checkpoint.Checkpoint{Largest: 1_780_000_000e9, CommittedThrough: june2025}
	k.SetTables(plan.Sources[0].TableMarks)
	const storedValues = "36addc352b257f72"
	if got := fmt.Sprintf("%x", k.Sections[checkpoint.SectionValues]); got != storedValues {
		t.Errorf("a commit stores the values %q, want %q", got, storedValues)
	}
}

func TestAnotherSpellingIsNoEdit(t *testing.T) {
	marksOf := func(use func(*spec.Pipeline), cell string) []checkpoint.TableMark {
		plan, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Lookups = []spec.Lookup{{
				Name: "t", File: "t.csv", Key: []spec.LookupKey{{Column: "plan", Field: "plan"}},
				Table: lookup.Of("t.csv", []string{"plan", "x"}, []string{"home", cell}),
			}}
			use(p)
		}), planner.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return plan.Sources[0].TableMarks(0)
	}
	f := func(use func(*spec.Pipeline), old, next string, wantEdit bool) {
		t.Helper()
		if isEdit := checkpoint.EditedSince(marksOf(use, old), marksOf(use, next)) != nil; isEdit != wantEdit {
			t.Errorf("writing %q for %q is an edit: %v, want %v", next, old, isEdit, wantEdit)
		}
	}
	computing := func(text string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) { p.Aggregates = []spec.Named{{Name: "cost", Text: text}} }
	}
	for _, text := range []string{"sum(kwh * t.x)", "sum(kwh * (t.x ?? 0))", "count_if(kwh > t.x)", "max(t.x)"} {
		f(computing(text), "3.5", "3.50", false)
		f(computing(text), "3.5", "35e-1", false)
		f(computing(text), "3.5", "3.51", true)
		f(computing(text), "0", "", true)
	}
	f(computing("count_if(t.x)"), "yes", "TRUE", false)
	f(computing("count_if(t.x)"), "yes", "no", true)
	f(computing("count_if($time > t.x)"), "2026-01-01", "2026-01-01T00:00:00Z", false)
	f(computing("count_if(id == t.x)"), "7", "007", true)

	// As a group, a cell is text, even if an aggregate reads it as a number.
	f(func(p *spec.Pipeline) {
		computing("sum(kwh * t.x)")(p)
		p.GroupBy = []string{"t.x"}
	}, "3.5", "3.50", true)
}
