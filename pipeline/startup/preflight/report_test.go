package preflight_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestTellKeepsOnlyLossesAsProblems(t *testing.T) {
	var log strings.Builder
	board := problems.New(slog.New(slog.NewTextHandler(&log, nil)))
	preflight.Tell(board, []finding.Finding{
		{Message: "a routine fact"},
		finding.New(finding.ResultsExpired, "expired results"),
		finding.New(finding.RecordsMissing, "missing records"),
		finding.New(finding.SettingIgnored, "an ignored setting"),
	})
	board.Flush()
	var active []finding.Code
	for _, p := range board.Active() {
		active = append(active, p.Code)
	}
	if slices.Sort(active); !slices.Equal(active, []finding.Code{finding.RecordsMissing, finding.ResultsExpired}) {
		t.Errorf("the problems are %v", active)
	}
	for _, message := range []string{"a routine fact", "expired results", "missing records", "an ignored setting"} {
		if !strings.Contains(log.String(), message) {
			t.Errorf("the log lacks %q:\n%s", message, &log)
		}
	}
}
