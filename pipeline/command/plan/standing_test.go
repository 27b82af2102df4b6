package plan

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// A warning that the deployed version has too becomes a note, unless a topic removes or refuses results.
func TestLostResultsStayWarnings(t *testing.T) {
	for code, want := range map[finding.Code]finding.Severity{
		finding.ResultsCompacted:  finding.Warning,
		finding.ResultsRefused:    finding.Warning,
		finding.ResultsShortLived: finding.Warning,
		finding.SinkTimestamps:    finding.Note,
	} {
		c := &change{state: []finding.Finding{finding.New(code, "as before")}}
		c.demote(func(finding.Finding) bool { return true })
		if got := c.state[0].Severity; got != want {
			t.Errorf("%s has the severity %v, want %v", code, got, want)
		}
	}
}
