package detect

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestSymptomsAreReportedOnce(t *testing.T) {
	jump := finding.Problem(finding.CounterJump, "A counter has jumped.")
	drops := finding.Problem(finding.CounterDrops, "A counter keeps dropping.")
	var s Symptoms
	if got := s.Check([]finding.Finding{jump}); len(got) != 1 || !got[0].IsEvent || got[0].Supersedes != nil {
		t.Errorf("a single step gives %+v", got)
	}
	got := s.Check([]finding.Finding{jump, drops, drops.On("other")})
	if len(got) != 1 || got[0].IsEvent || !slices.Contains(got[0].Supersedes, finding.CounterJump) {
		t.Errorf("a lasting symptom gives %+v", got)
	}
}
