package kafka

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// Retention has cut the first session of one shard, which says nothing about the same session of another shard.
func TestBackfillWritesTheSessionsOfAnIntactShard(t *testing.T) {
	const sessions = "{session: 10m, max: 1h}"
	times := afterApril(time.Minute, 0, 5, 10, 15, 20, 25, 300)
	backfill := func(w *world, text string) {
		w.deleteBefore("t1", 2)
		_, log, err := w.backfill(text, BackfillRequest{Mode: BackfillOnlyMissing})
		w.wantLog(fmt.Sprint(err, log), "<nil>", "Some sessions are left out")
	}
	t.Run("partitions", virtually(func(t *testing.T) {
		w := twoPartitions(t, times...)
		backfill(w, fmt.Sprintf(perPartition, "x > 0", sessions, "sum(x)", ""))
		w.wantCounts("out", 6, 1, 1)
	}))
	t.Run("topics with a sink each", virtually(func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		for _, at := range times {
			w.putOne("t1", at)
			w.putOne("t2", at)
		}
		backfill(w, `pipelines: {p: {source: {topics: "t*", format: json}, window: `+sessions+`, operations: sum, sink: "out-{topic}"}}`)
		w.wantCounts("out-t1", 1)
		w.wantCounts("out-t2", 6, 1)
	}))
}

// The same holds for counters: the lead-in of a truncated partition does not cost the other one any window.
func TestBackfillWritesTheCountersOfAnIntactShard(t *testing.T) {
	virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(day, 0, 1, 2, 3, 4, 5, 6, 7)...)
		w.deleteBefore("t1", 3)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "increase(x)", ", max_gap: 2d")
		if _, log, err := w.backfill(text, BackfillRequest{Mode: BackfillOnlyMissing}); err != nil {
			t.Fatalf("%v\n%s", err, log)
		}
		days := map[string]int{}
		for r := range w.table("out") {
			days[r.key]++
		}
		// Partition 0 is complete from the fifth day, and needs two days before its first window.
		if got := slices.Sorted(maps.Values(days)); !slices.Equal(got, []int{2, 8}) {
			t.Errorf("the partitions have results of %v days, want 2 and 8", days)
		}
	})(t)
}
