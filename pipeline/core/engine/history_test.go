package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

const (
	today   = int64(500_000 * 3600) // s
	longAgo = today - 40*24*3600
)

// watching returns a shard with a window size and an idle, whose partitions were empty today.
func watching(t *testing.T, partitions int, size, idle time.Duration) *shard {
	t.Helper()
	sh := emptyShard(testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window, p.Idle = spec.Window{Size: size, Advance: size, Grace: time.Second}, idle
	}), partitions)
	sh.partitionCount, sh.assignedCount = partitions, partitions
	sh.passes(today)
	return sh
}

// waits lets the seconds (from, to] pass, and commits what they close.
func (s *shard) waits(from, to int64) {
	for now := from + 1; now <= to; now++ {
		s.passes(now)
		s.raiseCommittedThrough(s.committableThrough())
	}
}

// A pause of an import leaves its window open. When the import is over, the window closes at the time that is reported.
func TestPauseOfHistory(t *testing.T) {
	for _, partitions := range []int{1, 3} {
		sh := watching(t, partitions, time.Hour, 10*time.Second)
		p := sh.partitions[0]
		sh.reads(t, p, today, longAgo)
		sh.waits(today, today+18)
		sh.reads(t, p, today+18, longAgo+600)
		const due = today + 18 + 3000 + 11
		sh.waits(today+18, due-1)
		if p.uncommitted.counts.Aggregated != 2 || p.Count() != 1 || sh.historyDue() != due*1e9 {
			t.Errorf("%d partitions: %+v, %d panes, due after %d s", partitions, p.uncommitted.counts, p.Count(), sh.historyDue()/1e9-today)
		}
		if sh.waits(due-1, due); p.Count() != 0 || sh.historyDue() != 0 {
			t.Errorf("%d partitions: the last window is not closed", partitions)
		}
	}
}

// History that was there at the start is complete, and its last window closes after idle.
func TestHistoryFromBeforeTheStart(t *testing.T) {
	sh := watching(t, 1, time.Hour, 10*time.Second)
	p := sh.partitions[0]
	p.offsets.endAtAssignment = 1
	sh.reads(t, p, today, longAgo)
	if sh.waits(today, today+11); p.Count() != 0 {
		t.Error("the last window is not closed")
	}
}
