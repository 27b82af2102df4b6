package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

func TestTopicsThatJoinPartitionShards(t *testing.T) {
	play(t, "bypartition", func(s *scene) {
		s.minutes("t", 300, 9)
		s.minutes("u", 5)
		of := func(topics string) string {
			return reading(topics) + ", shard: partition, group_by: [$topic, $partition], sink: out"
		}
		s.deploy(of("t"))
		both := of("[t, u]")
		s.with(byWorker).check("a new topic keeps its history", both)
		s.with(byWorker, failing("LastResults", errDenied)).check("the sink is denied", both, finding.WindowsWrittenTwice)
		s.with(byWorker, failing("LastResults", errDown)).check("the sink cannot be read for now", both)
		s.produce(withHeader(result("out", "p", `["u",0]`, 4, ""), records.HeaderShard, "u/0"))
		s.with(byWorker).check("a topic that returns continues after its results", both)
		s.minutes("v", 5)
		s.produce(result("out", "p", `["v",0]`, 3, ""))
		s.with(byWorker).check("a result names no shard", of("[t, v]"), finding.WindowsWrittenTwice)
		setBack := committed("g.p", cluster.Commits{{Topic: "t"}: {}, {Topic: "u"}: {}})
		s.with(byWorker, setBack, accepting).check("one topic begins after the first result", both, finding.OffsetsMoved, finding.WindowsPartial, finding.WindowsSkipped)
	})
}
