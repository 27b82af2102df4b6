package status

import (
	"log/slog"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
)

func TestShardStallsOutlastARejoin(t *testing.T) {
	f := func(state State, age time.Duration, want int) {
		t.Helper()
		board := problems.New(slog.New(slog.DiscardHandler))
		for _, code := range []finding.Code{finding.ShardStalled, finding.OpenTransaction, finding.EndOffsetsUnknown} {
			board.Raise(finding.Problem(code, "It has stalled."))
		}
		now := time.Now()
		ReportStalls(board, &Pipeline{State: state, Since: now.Add(-age)}, now)
		if got := len(board.Active()); got != want {
			t.Errorf("%s for %s: %d problems remain, want %d", state, age, got, want)
		}
	}
	f(Preparing, time.Minute, 3)
	f(Joining, time.Minute, 3)
	f(Reading, time.Second, 3)
	f(StandingBy, time.Second, 3)
	f(Reading, time.Minute, 0)
	f(StandingBy, time.Minute, 0)
	f(Superseded, time.Minute, 0)
	f(Stopped, time.Second, 0)
}
