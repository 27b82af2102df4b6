package member

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
)

func TestMembershipLeavesUnknownEndsToTheStallCheck(t *testing.T) {
	var log strings.Builder
	m := &Membership{Pipeline: &Pipeline{}, ctx: t.Context()}
	m.Problems = problems.New(slog.New(slog.NewTextHandler(&log, nil)))
	m.Problems.Raise(finding.Problem(finding.EndOffsetsUnknown, "It has stalled."))
	m.reportEnds(errors.New("no leader"))
	m.reportEnds(errors.New("no leader"))
	m.reportEnds(nil)
	if got := m.Problems.Active(); len(got) != 1 {
		t.Errorf("the active problems are %v", got)
	}
	if got := log.String(); strings.Count(got, "level=WARN") != 1 || strings.Count(got, `error="no leader"`) != 1 {
		t.Errorf("the log should have one warning, and the cause once:\n%s", got)
	}
}
