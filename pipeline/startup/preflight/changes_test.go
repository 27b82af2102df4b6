package preflight

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestSumsOfChanges(t *testing.T) {
	// f wants a warning that has this text, or with "" none.
	f := func(record, source, results, want string) {
		t.Helper()
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: orders, format: json, "+source+"}, window: 1m, "+results+"}}")
		known := Known{Writers: []*planner.Plan{plan}, Backfill: true, Log: slog.New(slog.DiscardHandler)}
		brokers := brokersInMemory{topics: []string{"orders"}, record: record}
		report, err := Check(t.Context(), plan, brokers, cluster.NewSchemas(plan, make([]*registry.Client, 1), nil, nil), known)
		got := ""
		for _, found := range report.Findings {
			if found.Code == finding.ChangesSummed {
				got += found.Message
			}
		}
		if err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s, %s: got %q, %v; want %q", source, results, got, err, want)
		}
	}
	const (
		update, insert = `{"before":{"x":1},"after":{"x":2},"op":"u"}`, `{"before":null,"after":{"x":2},"op":"c"}`
		bare, wrapped  = `{"before":null,"after":{"x":2},"op":"u"}`, `{"schema":{},"payload":` + update + `}`
		sum, change    = "operations: sum", "aggregates: {s: 'sum((after.x ?? 0) - (before.x ?? 0))'}"
	)
	f(update, "within: after", sum, `where: '$record.op == "c"'`)
	f(update, "fields: after.*", "operations: count", `where: 'op == "c"'`)
	f(wrapped, "within: payload.after", "aggregates: {n: count()}", `where: '$record.payload.op == "c"'`)
	f(wrapped, "within: payload", "aggregates: {s: sum(after.x)}", `where: 'op == "c"'`)
	f(update, `within: after, where: '$record.op != "r"'`, sum, `where: '($record.op != "r") && $record.op == "c"'`)
	f(bare, "", change, "REPLICA IDENTITY FULL")
	f(bare, `where: 'op in ["c", "u"]'`, change, "REPLICA IDENTITY FULL")

	f(insert, "within: after", sum, "")
	f(update, "within: after", "operations: [mean, max]", "")
	f(update, `within: after, where: '($record.op != "r") && $record.op == "c"'`, sum, "")
	f(update, `within: after, where: '$record.op in ["c", "u"]'`, sum, "")
	f(update, "within: after", sum+", group_by: $record.op", "")
	f(update, "", change, "")
	f(`{"after":{"x":2}}`, "within: after", sum, "")
}
