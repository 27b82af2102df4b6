package kafka

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// All these lines are valid line protocol, but init takes some of them for lines of a log.
func TestPlanAdvisesTheFormatThatInitChooses(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: logs, format: json}, window: 1m, operations: sum}}"
	for line, want := range map[string]string{
		"level=info bytes=3":           "`format: text`",
		"2026-01-01T10:00:00Z bytes=3": "`format: text`",
		"cpu,level=info bytes=3":       "`format: influx`",
	} {
		t.Run(line, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"logs": 1})
			w.putTexts("logs", 0, epoch, line)
			got := w.planFinds(text, finding.WrongFormat) + w.planFinds(text, finding.FormatDoubtful)
			if !strings.Contains(got, want) {
				t.Errorf("plan says %q, want %s", got, want)
			}
		}))
	}
}
