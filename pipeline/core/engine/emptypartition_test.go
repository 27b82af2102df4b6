package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A partition that has never had a record is waited for when its shard begins, but not again after each restart.
func TestEmptyPartitionIsWaitedForOnlyOnce(t *testing.T) {
	const none, earlier = stream.None, (today - 60) * 1e9
	for name, c := range map[string]struct {
		largest, closed, skipped int64 // in the checkpoint of the partition with records
		waits                    bool
	}{
		"a first start":                           {none, none, none, true},
		"a first start after earlier results":     {none, earlier, none, true},
		"a restart during the wait":               {earlier, none, none, true},
		"a restart during the wait, with a start": {earlier, earlier, earlier, true},
		"a restart after the first window":        {earlier, earlier, none, false},
		"a later restart, with a start":           {earlier, earlier, earlier - 60e9, false},
	} {
		sh := watching(t, 2, time.Second, time.Hour)
		for i, largest := range []int64{c.largest, none} {
			stored := checkpoint.Checkpoint{Largest: largest, CommittedThrough: c.closed, Skipped: c.skipped, Forgotten: none}
			sh.restore(checkpoint.Position{Partition: sh.partitions[i].ID, Stop: none, Checkpoint: stored}, today*1e9)
		}
		for now := today + 1; now <= today+10; now++ {
			sh.reads(t, sh.partitions[0], now, now)
		}
		if waits := sh.closedThrough < today*1e9; waits != c.waits {
			t.Errorf("%s: the shard waits for its empty partition: %v, want %v", name, waits, c.waits)
		}
	}
}
