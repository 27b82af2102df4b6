package plan

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestOpenWindowsOffline(t *testing.T) {
	const base = "pipelines: {p: {source: {topics: [a, b], fields: [v]}, window: 1d, rollups: [1mo], sink: out, operations: [sum], aggregates: {i: increase(n)}}}"
	// f wants the warnings of a change, and a part of what is said.
	f := func(from, to string, keep bool, want, says string) {
		t.Helper()
		plans := func(text string) []*planner.Plan { return []*planner.Plan{testkit.Parsed(t, text)} }
		report, err := Offline(t.Context(), plans(strings.Replace(base, from, to, 1)), plans(base), Options{Offline: true, Based: true, KeepOpen: keep})
		if err != nil {
			t.Fatal(err)
		}
		var codes []string
		text := ""
		for _, d := range report.Pipelines[0].Details {
			text += d.Text + "\n"
		}
		for _, found := range report.Findings {
			if text += found.Message + "\n"; found.Severity > finding.Note && !strings.HasSuffix(string(found.Code), "-changed") {
				codes = append(codes, string(found.Code))
			}
		}
		if got := strings.Join(sorted(codes), " "); got != want || !strings.Contains(text, says) {
			t.Errorf("%s for %s: %q, want %q and %q in\n%s", to, from, got, want, says, text)
		}
	}
	f("increase(n)", "increase( n )", false, "", "the open 1mo windows continue")
	f("{i:", "{twice: 2 * sum(v), i:", false, "", "the open 1mo windows continue")
	f("fields: [v]", "fields: [v], derive: {unused: 1 + n}", false, "values-missing", "sum_unused has no value")
	f("sink: out", "sink: out, max_gap: 100d", false, "", "Otherwise they continue with the new limits, but records that the old limits")
	f("[sum]", "[sum, median]", false, "values-missing", "1d windows are computed again if the source still has their first records. Otherwise median_* has no value")
	f("fields: [v]", "fields: [v], where: v > 0", false, "records-missing series-reset", "With --keep-open-windows, the series continue from their last samples")
	f("fields: [v]", "fields: [v], where: v > 0", true, "windows-mixed", "Otherwise they are computed under two specs")
	f("sink: out", "sink: out, group_by: g", true, "records-missing series-reset", "skip them with --accept-offsets")
	f("[a, b]", "[a]", false, "topics-dropped windows-partial", "The open 1mo windows are written without the records of b. "+
		"To avoid that, keep it in the source until they are written. The affected sink is out-1mo.")
}
