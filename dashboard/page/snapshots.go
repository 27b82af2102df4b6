package page

import (
	"fmt"
	"math"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// restartText says what a restart of a shard would do, if it has a snapshot.
func (s *standing) restartText(shard *engine.ShardStatus, now time.Time) string {
	var bytes, again int64
	oldest := int64(math.MaxInt64)
	for i := range shard.Partitions {
		q := &shard.Partitions[i]
		if q.SnapshotBytes > 0 {
			bytes, oldest = bytes+q.SnapshotBytes, min(oldest, q.SnapshotTime)
		}
		if q.Committed > q.Replay {
			again += q.Committed - q.Replay
		}
	}
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf("A restart would load %s bytes of snapshots, up to %s old, and read %s again.",
		dashboard.Short(float64(bytes)), dashboard.Seconds(s.behind(oldest, now)), many(int(again), "record"))
}
