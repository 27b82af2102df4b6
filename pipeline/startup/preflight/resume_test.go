package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestWhereAGroupWithoutOffsetsBegins(t *testing.T) {
	play(t, "resume", func(s *scene) {
		s.minutes("t", 10, 9, 8)
		s.minutes("u", 5)
		own := reading("t")
		s.deploy(own)
		commits := s.commitsOf("g.p")
		s.check("the group has offsets", own)
		s.with(untilEnd).check("a batch run has its stops", own)
		s.with(withoutOffsets).check("the offsets are gone", own, finding.WindowsWrittenTwice)
		s.with(withoutOffsets, fromSink).check("--resume-from-sink continues", own, finding.WindowsUncertain)
		s.with(withoutOffsets, fromEarliest).check("--start starts over", own)
		s.with(withoutOffsets, fromEarliest, func(c *call) { c.Committed = true }).check("but only until the first commit", own, finding.OffsetsGone, finding.WindowsUncertain)
		s.with(committed("g.p", cluster.Commits{{Topic: "u"}: commits[stream.Partition{Topic: "t"}]}), byWorker).
			check("only this topic has lost them", reading("[t, u]"), finding.OffsetsGone)
		s.with(withoutOffsets, committed("stable", commits)).check("another member begins during the check", own)
		s.with(withoutOffsets, failing("StableCommits", errDown)).check("that cannot be found out", own)
		s.with(withoutOffsets, failing("LastResults", errDown)).check("the sink cannot be read", own)
		s.with(withoutOffsets, fromSink, failing("FirstWindows", errDown)).check("its first results cannot be read", own)
		byPartition := own + ", shard: partition, group_by: $partition"
		s.with(withoutOffsets, fromSink).check("partitions cannot resume from a sink", byPartition, finding.WindowsWrittenTwice)
		s.with(withoutOffsets, func(c *call) { c.Committed = true }).check("nor by themselves", byPartition, finding.WindowsWrittenTwice)
		setBack := committed("g.p", cluster.Commits{{Topic: "t"}: {Offset: 1}})
		s.with(setBack, accepting, byWorker).check("another program has set the offsets", own, finding.OffsetsMoved)
		s.with(setBack, accepting, byWorker, failing("LastResults", errDown)).check("and the sink cannot be read", own)
		s.with(setBack, accepting, byWorker).check("and the sink is new", own+", sink: out")
		s.produce(result("t-aggregated", "q", "q", 1, `,"other":1`))
		s.with(withoutOffsets).check("a shared sink cannot be reset", own, finding.WindowsWrittenTwice, finding.SinkShared)
	})
}

func TestSinksWhoseResultsHaveExpired(t *testing.T) {
	play(t, "resume-expired", func(s *scene) {
		s.topic("t")
		s.topic("out", "expired")
		s.DeleteBefore("out", 1)
		settings := reading("t") + ", sink: out"
		keeping := func(ms string) *call { return s.with(byWorker, configured("out", cluster.RetentionMS, ms)) }
		keeping("3600000").check("windows whose middle is older than an hour are skipped", settings, finding.ResultsExpired)
		keeping("-1").check("nothing expires", settings)
		keeping("9000000000000").check("the retention reaches back before 1970", settings)
		keeping("3600000").check("a start at the end", settings+", start: latest")
		keeping("3600000").check("a start within the retention", settings+", start: -59m")
		keeping("3600000").check("a start before it", settings+", start: -60m", finding.ResultsExpired)
		keeping("3600000").check("a time within the retention", settings+", start: '2026-05-31T23:01:00Z'")
		keeping("3600000").check("a time before it", settings+", start: '2026-05-31T23:00:00Z'", finding.ResultsExpired)
		s.with(failing("Settings out", errDown)).check("the retention is unknown", settings)
	})
}
