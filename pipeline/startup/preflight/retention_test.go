package preflight_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestRetentionOfSources(t *testing.T) {
	play(t, "retention", func(s *scene) {
		s.topic("t")
		keeping := func(ms string) *call { return s.with(configured("t", cluster.RetentionMS, ms)) }
		short := reading("t") + ", window: {size: 1m, grace: 10s}"
		keeping("280000").check("four times the size and the grace are enough", short)
		keeping("279999").check("a millisecond less is refused", short, finding.SourceRetention)
		keeping("-1").check("no limit", short)
		keeping("1000").check("unique adds to the need", reading("t", "unique: {by: id, within: 1m}")+", window: {size: 1m, grace: 10s}", finding.SourceRetention)
		keeping("1000").check("sessions", reading("t")+", window: {session: 10s, max: 1m, grace: 5s}", finding.SourceRetention)
		s.topic("runs")
		keeping("1000").check("spans", reading("t")+", window: {from: runs, start: a, end: b, wait: 1m, grace: 5s}", finding.SourceRetention)

		long := reading("t") + ", window: 1d"
		report := keeping("60000").check("snapshots need only a minute", long, finding.SnapshotsRequired)
		if got := report.Origin.Retention("t"); got != int64(time.Minute) {
			s.T.Errorf("the origin has a retention of %d ns", got)
		}
		keeping("59999").check("but no less", long, finding.SourceRetention)
		keeping("60000").check("and unique.within", reading("t", "unique: {by: id, within: 1m}")+", window: 1d", finding.SourceRetention)

		compacted := func(lag string) *call {
			return s.with(configured("t", cluster.CleanupPolicy, "compact", cluster.CompactionLag, lag))
		}
		compacted("0").check("compaction without a lag", short, finding.SourceCompacted)
		compacted("279999").check("a lag that is too short", short, finding.SourceRetention)
		compacted("280000").check("a lag that is long enough", short)
		s.with(configured("t", cluster.RetentionMS, "1000")).check("a rollup names itself", short+", rollups: [2m]", finding.SourceRetention, finding.SourceRetention)
	})
}
