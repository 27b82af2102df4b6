package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// wantFinding reviews a change of a pipeline. The warnings and errors with a code have to contain want, and there must
// be none if want is empty. others are pipelines that stay the same.
func wantFinding(t *testing.T, code finding.Code, old, next, want string, others ...*planner.Plan) {
	t.Helper()
	plans := func(text string) []*planner.Plan {
		return append([]*planner.Plan{testkit.Parsed(t, "pipelines: {p: {window: 1m, sink: out, "+text+"}}")}, others...)
	}
	got := ""
	for _, f := range offlineFindings(t, plans(next), plans(old), "") {
		if f.Code == code && f.Severity > finding.Note {
			got += f.Message
		}
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s -> %s:\ngot  %.300s\nwant %s", old, next, got, want)
	}
}

func TestChangesOfMeaning(t *testing.T) {
	f := func(old, next, want string) {
		t.Helper()
		wantFinding(t, finding.ValuesChanged, old, next, want)
	}
	p := func(source, x string) string {
		return "source: {topics: t, " + source + "}, aggregates: {x: '" + x + "'}"
	}
	f(p("", "sum(v*2)"), p("derive: {d: v*2}", "sum(d)"), "")
	f(p("", "sum(v)"), p("derive: {d: v}", "sum(d)"), "")
	f(p("", "sum(v*2 + 1) / count()"), p("derive: {d: v*2}", "sum(d + 1) / count()"), "")
	f(p("where: v*2 > 1", "count()"), p("derive: {d: v*2}, where: d > 1", "count()"), "")
	f(p("time: ts", "count()"), p("derive: {d: ts}, time: d", "count()"), "")
	f(p("", "sum(v*2)"), p("derive: {d: v*3}", "sum(d)"), "sum(v * 3) instead of sum(v * 2)")
	f(p("", "sum(v + 1 * 2)"), p("derive: {d: v + 1}", "sum(d * 2)"), "sum(d * 2) (with d = v + 1) instead of sum(v + 1 * 2)")
	f(p("", "quantile(v, 0.5)"), p("", "quantile(v, 0.9)"), "quantile(v, 0.9) instead of quantile(v, 0.5)")
	f(p("", "max_by(a, b)"), p("", "max_by(b, a)"), "max_by(b, a) instead of max_by(a, b)")
	f(p("", "increase(v)"), p("", "increase(wrapping(v, 256))"), "increase(wrapping(v, 256)) instead of increase(v)")
	f(p("", "count()"), p("where: v > 1", "count()"), "from (none) to v > 1")
	f(p("derive: {d: a + 1}, time: d", "count()"), p("derive: {d: a + 2}, time: d", "count()"), "source.time changes")

	// The d in the name of a tag is not the derived field.
	f(p("derive: {d: v*2}", `sum(tags["a-d"])`), p("derive: {d: v*3}", `sum(tags["a-d"])`), "")

	// If only one of two sources derives d, the records of the other no longer count.
	two := func(a, b, x string) string {
		return "sources: [{topics: t, " + a + "}, {topics: u, " + b + "}], aggregates: {x: '" + x + "'}"
	}
	f(two("", "", "sum(v*2)"), two("derive: {d: v*2}", "derive: {d: v*2}", "sum(d)"), "")
	f(two("", "", "sum(v*2)"), two("derive: {d: v*2}", "", "sum(d)"), "instead of sum(v * 2)")
	f(two("derive: {d: v*2}", "", "sum(d)"), two("derive: {e: v*2}", "", "sum(e)"), "")
	f(two("", "", "sum(v)"), two("map: {v: w}", "", "sum(w)"), "")
	f(p("derive: {d: v*2}", "sum(d)"), two("derive: {d: v*2}", "", "sum(d)"), "")

	// Written out, d14 would have 16,384 copies of d0.
	chain := ""
	for i := range 14 {
		chain += fmt.Sprintf(", d%d: d%d + d%[2]d", i+1, i)
	}
	f(p("derive: {d0: v + 1"+chain+"}", "sum(d14)"), p("derive: {d0: v + 2"+chain+"}", "sum(d14)"), "d0 = v + 2")
}

func TestRearrangements(t *testing.T) {
	f := func(want bool, a, b string) {
		t.Helper()
		definition := func(text string) meaning {
			const source = "source: {topics: t, derive: {d: a * 2}}"
			v := &version{Plan: testkit.Parsed(t, "pipelines: {p: {window: 1s, "+source+", aggregates: {x: '"+text+"'}}}")}
			_, m := v.definition(column{name: "x"})
			return m
		}
		if isRearranged(definition(a), definition(b)) != want {
			t.Errorf("%s and %s: want %t", a, b, want)
		}
	}
	f(true, "sum(d)", "2 * sum(a)")
	f(true, "sum(abs(a * 2))", "sum(abs(2 * a))")
	f(false, "sum(floor(a))", "sum(ceil(a))")
	f(false, "sum(a + 2)", "sum(d)")
	f(false, "min(a)", "max(a)")
	f(false, `count_if(s matches "a")`, `count_if(s matches "b")`)
}
