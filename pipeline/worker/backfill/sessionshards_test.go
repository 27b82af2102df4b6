package backfill_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// Retention has cut the first session of one shard, which says nothing about the same session of another shard.
func TestBackfillWritesTheSessionsOfAnIntactShard(t *testing.T) {
	const sessions = "{session: 10m, max: 1h}"
	times := afterApril(time.Minute, 0, 5, 10, 15, 20, 25, 300)
	backfill := func(w *world.World, text string) {
		w.DeleteBefore("t1", 2)
		_, log, err := program.Backfill(w, text, backfill.Request{Mode: backfill.OnlyMissing})
		w.WantLog(fmt.Sprint(err, log), "<nil>", "Some sessions are left out")
	}
	t.Run("partitions", world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, times...)
		backfill(w, fmt.Sprintf(perPartition, "x > 0", sessions, "sum(x)", ""))
		w.WantCounts("out", 6, 1, 1)
	}))
	t.Run("topics with a sink each", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		for _, at := range times {
			w.PutOne("t1", at)
			w.PutOne("t2", at)
		}
		backfill(w, `pipelines: {p: {source: {topics: "t*", format: json}, window: `+sessions+`, operations: sum, sink: "out-{topic}"}}`)
		w.WantCounts("out-t1", 1)
		w.WantCounts("out-t2", 6, 1)
	}))
}

// The same holds for counters: the lead-in of a truncated partition does not cost the other one any window.
func TestBackfillWritesTheCountersOfAnIntactShard(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		w := twoPartitions(t, afterApril(world.Day, 0, 1, 2, 3, 4, 5, 6, 7)...)
		w.DeleteBefore("t1", 3)
		text := fmt.Sprintf(perPartition, "x > 0", "1d", "increase(x)", ", max_gap: 2d")
		if _, log, err := program.Backfill(w, text, backfill.Request{Mode: backfill.OnlyMissing}); err != nil {
			t.Fatalf("%v\n%s", err, log)
		}
		days := map[string]int{}
		for r := range w.Table("out") {
			days[r.Key]++
		}
		// Partition 0 is complete from the fifth day, and needs two days before its first window.
		if got := slices.Sorted(maps.Values(days)); !slices.Equal(got, []int{2, 8}) {
			t.Errorf("the partitions have results of %v days, want 2 and 8", days)
		}
	})(t)
}
