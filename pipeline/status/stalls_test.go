package status

import (
	"log/slog"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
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

// An end offset can be old because the worker has not asked for it, which is not the fault of the brokers.
func TestBrokersGetTimeToReportAnEnd(t *testing.T) {
	const second = int64(time.Second)
	asks := part(func(q *engine.PartitionStatus) { q.Asks = true })
	blocked := func(s *engine.ShardStatus) { s.Hold.Reason = "denied" }
	answered := part(func(q *engine.PartitionStatus) { q.End.Asked = 181 * second })
	type step struct {
		seconds int64
		shard   engine.ShardStatus
		want    finding.Code
	}
	f := func(name string, steps ...step) {
		t.Helper()
		var p Pipeline
		for _, s := range steps {
			p.Worker = engine.Status{Now: s.seconds * second, Shards: []engine.ShardStatus{s.shard}}
			p.Progress = Follow(p.Progress, p.Worker, nil)
			if stall, _ := p.ShardStall(&s.shard, p.Told); stall.Code != s.want {
				t.Errorf("%s, after %d s: got %q, want %q", name, s.seconds, stall.Code, s.want)
			}
		}
	}
	justAsked := step{180, shard(asks), ""}
	neverAnswered := step{191, shard(asks), finding.EndOffsetsUnknown}
	f("the sink was blocked", step{100, shard(asks, blocked), ""}, justAsked, neverAnswered)
	f("a long idle timeout has run out", step{100, shard(), ""}, justAsked, neverAnswered)
	f("a commit was stalled", step{1, shard(asks), ""}, justAsked, neverAnswered)
	f("two commits were stalled", justAsked, step{182, shard(asks, answered), ""}, step{360, shard(asks, answered), ""})
	f("the brokers are silent", step{20, shard(asks), ""}, step{60, shard(asks), ""}, step{61, shard(asks), finding.EndOffsetsUnknown})
}
