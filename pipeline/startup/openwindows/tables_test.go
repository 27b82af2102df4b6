package openwindows

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

func TestLastSnapshots(t *testing.T) {
	f := func(says string, savedAt ...int64) {
		t.Helper()
		z := size{Plan: planOf(t, "1mo")}
		for _, written := range savedAt {
			pos := &checkpoint.Position{Offset: 100, Snapshot: &checkpoint.Snapshot{}}
			pos.Takeover = &checkpoint.Takeover{Changed: []string{specfields.HashTables}, Outcome: checkpoint.OldTables}
			pos.Checkpoint.Replay = 70
			pos.Snapshot.Written = written
			z.positions = append(z.positions, pos)
		}
		if got := z.lastSnapshots(); !strings.Contains(got, says) {
			t.Errorf("got %q, want %q", got, says)
		}
	}
	f("There is no snapshot yet")
	f("at 2024-03-09 05:00 UTC, so the new table also applies to about 30 records", at(3, 9, 5))
	f("between 2024-03-09 02:00 UTC and 2024-03-09 05:00 UTC, so the new table also applies to about 60", at(3, 9, 5), at(3, 9, 2))
}
