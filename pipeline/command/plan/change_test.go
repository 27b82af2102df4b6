package plan

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// TestChangesAreNamed has changes that are easily missed, because they are in no stored hash, or show only
// in one part of a field.
func TestChangesAreNamed(t *testing.T) {
	// f reviews a change of the value for $ in a pipeline. It wants the changed fields, and the warnings.
	f := func(pipeline, old, next, want string) {
		t.Helper()
		plans := func(value string) []*planner.Plan {
			const registries = "registries: {a: {url: 'http://localhost:1'}}\n"
			return []*planner.Plan{testkit.Parsed(t, registries+"pipelines: {p: {"+strings.ReplaceAll(pipeline, "$", value)+"}}")}
		}
		report, err := Offline(t.Context(), plans(next), plans(old), Options{Offline: true, Based: true})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, d := range report.Pipelines[0].Details {
			names = append(names, d.Name)
		}
		for _, found := range report.Findings {
			if found.Severity > finding.Note {
				names = append(names, string(found.Code))
			}
		}
		if got := fmt.Sprint(names, " ", report.Pipelines[0].Summary); got != want {
			t.Errorf("%s -> %s:\ngot  %s\nwant %s", old, next, got, want)
		}
	}
	const takesOver, same = " changed; applies to results written after the deployment", " changed; results stay the same"
	proto := filepath.Join(t.TempDir(), "m.proto")
	if err := os.WriteFile(proto, []byte(`syntax = "proto3"; message A {double s = 1; double e = 2;} message B {double s = 2; double e = 1;}`), 0o644); err != nil {
		t.Fatal(err)
	}
	message := "format: {type: protobuf, schema: '" + proto + "', message: $}"
	spans := func(from string) string {
		return "source: t, operations: [mean], window: {from: {topic: s, " + from + "}, start: {field: s}, end: {field: e}}"
	}
	f(spans(message), "A", "B", "[window.from.format.message window-changed]"+takesOver)
	f(spans("registry: $"), "source", "a", "[window.from.registry window-changed]"+takesOver)
	f("source: {topics: t, "+message+"}, window: 1m, operations: [mean]", "A", "B", "[source.format.message values-changed]"+takesOver)

	const median, mean = "source: t, window: 1h, operations: [median], $", "source: t, window: 1m, operations: [mean], $"
	f(median, "max_samples: 100", "max_samples: 99", "[max_samples limit-tightened]"+takesOver)
	f(median, "max_samples: 100", "max_samples: 101", "[max_samples]"+same)
	f(mean, "max_replay: 100", "max_replay: 99", "[max_replay limit-tightened]"+takesOver)
	f(mean, "max_replay: 100", "max_replay: 101", "[max_replay]"+same)
	f(median, "", "max_replay: 50000000", "[max_replay limit-tightened]"+takesOver) // with snapshots, the default only warns
	f(median, "max_replay: 60000000", "", "[max_replay]"+same)

	f("source: t, window: 1m, aggregates: {$}", "a: max(v), b: min(v)", "b: min(v), a: max(v)", "[aggregates]"+takesOver)
	f(mean, "rollups: [1h], sink: {topic: out-1m}", "rollups: [1h], sink: {topic: 'out-{size}'}", "[sink.topic of 1h sink-changed]"+takesOver)

	const lines = "source: {topics: t, format: influx}, window: 1m, $"
	f(lines, "operations: mean", "operations: mean, sink: {fields: '{field}'}", "[sink.fields results field-removed]"+takesOver)
	f(lines, "operations: mean, sink: {fields: '{field}'}", "operations: max, sink: {fields: '{field}'}", "[operations values-changed]"+takesOver)
	f(lines, "operations: mean, sink: {format: influx}", "operations: mean, sink: {format: influx, name: '{measurement}'}", "[sink.name schema-changed]"+takesOver)
	f(lines, "operations: mean, without: tags.a", "operations: mean, without: [tags.a, tags.b]", "[without groups-changed]"+takesOver)
	f(lines, "operations: mean, without: [tags.b, tags.a]", "operations: mean, without: [tags.a, tags.b], sink: {fields: '{operation}_{field}'}", "[] ")
}

// The fingerprint does not show a lower limit, so without a row the change would pass as harmless.
func TestEveryLimitIsChecked(t *testing.T) {
	v := &version{Plan: testkit.Compiled(t, nil)}
	limits := (&change{base: v, next: v}).limits()
	for _, f := range specfields.All() {
		if f.Effect == specfields.Limit && !slices.ContainsFunc(limits, func(l limit) bool { return l.path == f.Path }) {
			t.Errorf("limits has no row for %s", f.Path)
		}
	}
}
