package dashboard

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

func TestTrendOfAPipelineThatIsAddedAgain(t *testing.T) {
	late := func(since, n int64) []status.Pipeline {
		return []status.Pipeline{{Name: "p", CountedSince: time.Unix(since, 0), Counts: map[stream.Partition]engine.Counts{{}: {Late: n}}}}
	}
	var h History
	h.sample(late(0, 100), time.Unix(5, 0))
	h.sample(late(7, 1), time.Unix(10, 0))
	if got := h.Of(&late(7, 3)[0], time.Unix(12, 0)).Recent.Late; got != 2 {
		t.Errorf("got %d recent late records, want 2", got)
	}
}

func TestLateIdleCounterDoesNotFallWhenARollupLosesRecords(t *testing.T) {
	p := status.Pipeline{Losses: []status.Loss{{Records: 2, Repair: &status.Repair{}}, {Records: 9, Repair: &status.Repair{}}, {Records: 50}}}
	if got := mostLostToIdle(&p); got != 9 {
		t.Errorf("got %v, want 9", got)
	}
}
