package invariants

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func commitOf(c checkpoint.Checkpoint) *engine.Commit {
	const offset = 10
	c.Replay = offset
	return &engine.Commit{Offsets: []engine.Offset{{At: offset, Metadata: c.Encode(offset)}}}
}

func TestMonitorKeepsTheFirstBrokenInvariant(t *testing.T) {
	var trace strings.Builder
	m := NewMonitor(&trace)
	m.CheckCommit(commitOf(checkpoint.Checkpoint{}))
	if m.Err() != nil || trace.Len() > 0 {
		t.Fatalf("a valid commit gives the error %v and the trace %q, want neither", m.Err(), trace.String())
	}

	m.CheckCommit(commitOf(checkpoint.Checkpoint{Skipped: 1}))
	m.CheckPositions([]checkpoint.Position{{Offset: -1}})
	m.CheckCommit(commitOf(checkpoint.Checkpoint{}))
	const first = "skipped windows are final"
	if m.Err() == nil || !strings.Contains(m.Err().Error(), first) {
		t.Errorf("got the error %v, want one that says: %s", m.Err(), first)
	}
	if strings.Count(trace.String(), "\n") != 1 || !strings.Contains(trace.String(), first) {
		t.Errorf("got the trace %q, want one line that says: %s", trace.String(), first)
	}
}
