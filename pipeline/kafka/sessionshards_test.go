package kafka

import (
	"fmt"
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
		w.wantLog(fmt.Sprint(err, log), "<nil>", "the first records of some sessions")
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
