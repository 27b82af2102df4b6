package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// All these lines are valid line protocol, but init takes some of them for lines of a log.
func TestPlanAdvisesTheFormatThatInitChooses(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: logs, format: json}, window: 1m, operations: sum}}"
	for line, want := range map[string]string{
		"level=info bytes=3":           "`format: text`",
		"2026-01-01T10:00:00Z bytes=3": "`format: text`",
		"cpu,level=info bytes=3":       "`format: influx`",
	} {
		t.Run(line, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"logs": 1})
			w.PutTexts("logs", 0, world.Epoch, line)
			got := planFinds(w, text, finding.WrongFormat) + planFinds(w, text, finding.FormatDoubtful)
			if !strings.Contains(got, want) {
				t.Errorf("plan says %q, want %s", got, want)
			}
		}))
	}
}
