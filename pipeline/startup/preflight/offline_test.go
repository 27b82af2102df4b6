package preflight

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// What a worker would log of the records, plan and eval say before the deploy.
func TestWarningsOfRecordsWithAndWithoutKafka(t *testing.T) {
	scope := func(name, kind string) string {
		return fmt.Sprintf(`{"scope":{"name":%q},"metrics":[{"name":"m",%q:{"dataPoints":[{"timeUnixNano":"1700000000000000000","asInt":1,"count":1}]}}]}`, name, kind)
	}
	otlp := `{"resourceMetrics":[{"scopeMetrics":[` + scope("a", "sum") + "," + scope("b", "sum") + "," + scope("a", "histogram") + `]}]}`
	both := []finding.Code{finding.HistogramsLeftOut, finding.ScopesMixed}
	for _, c := range []struct {
		record, source, results string
		want                    []finding.Code
	}{
		{otlp, "format: otlp", "operations: mean", both},
		{otlp, "format: otlp", "aggregates: {m: max(value)}", both},
		{otlp, "format: {type: otlp, histograms: true}", "operations: mean, group_by: [name, scope]", nil},
		{`{"before":null,"after":{"x":2},"op":"u"}`, "format: json, within: after", "operations: sum", []finding.Code{finding.ChangesSummed}},
	} {
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, "+c.source+"}, window: 1m, "+c.results+"}}")
		wants := func(report Report, err error) {
			t.Helper()
			var got []finding.Code
			for _, f := range report.Findings {
				if f.Severity >= finding.Warning {
					got = append(got, f.Code)
				}
			}
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s, %s: got %v, %v; want %v", c.source, c.results, report.Findings, err, c.want)
			}
		}
		known := Known{Writers: []*planner.Plan{plan}, Backfill: true, Log: slog.New(slog.DiscardHandler)}
		brokers := brokersInMemory{topics: []string{"t"}, record: c.record}
		wants(Check(t.Context(), plan, brokers, cluster.NewSchemas(plan, make([]*registry.Client, 1), nil, nil), known))
		wants(CheckOffline(t.Context(), plan, []Described{{Name: "t", Values: [][]byte{[]byte(c.record)}}}))
	}
}
