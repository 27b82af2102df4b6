package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestStateTopic(t *testing.T) {
	play(t, "state", func(s *scene) {
		s.topic("t")
		s.topic("u")
		name := planner.StateTopic("g.p")
		counter := reading("t") + ", aggregates: {n: increase(x)}"
		s.check("a counter needs a new state topic", counter)
		s.with(byBackfill).check("a backfill needs none", counter)
		s.check("long windows can do without", reading("t")+", window: 1h")
		s.with(failing("Commits", errDown)).check("the commits are read first", counter)
		s.with(failing("Missing "+name, errDown)).check("the brokers do not answer", counter)
		s.with(failing("Missing "+name, errDenied)).check("the topic is denied", counter)
		s.with(failing("Absent "+name, kerr.InvalidTopicException)).check("its name is invalid", counter)
		s.topic("out")
		s.check("aggrun may not create it", counter+", sink: {topic: out, create: false}", finding.StateTopic)
		s.with(failing("Creation", kerr.PolicyViolation)).check("the cluster refuses every retention", counter, finding.StateTopic)
		s.with(failing("ValidateCreation", errDown)).check("the cluster does not say", counter)
		s.with(configured(name, cluster.RetentionMS, world.DaysMS(3))).check("the cluster shortens the retention", counter, finding.StateRetention)
		s.with(configured(name, cluster.RetentionMS, world.DaysMS(1))).check("the cluster shortens it too much", counter, finding.StateTopic)

		s.topic(name, "a", "b", "c")
		s.DeleteBefore(name, 1)
		s.with(configured(name, cluster.RetentionMS, "172800000"), fromEarliest).check("two days are enough", counter)
		tooShort := configured(name, cluster.RetentionMS, "172799999")
		s.with(tooShort).check("less is refused", counter, finding.StateTopic)
		s.with(configured(name, cluster.CleanupPolicy, "compact,delete")).check("compaction is refused", counter, finding.StateTopic)
		s.with(failing("Settings "+name, errDown)).check("its settings are unknown", counter)
		s.with(byWorker).check("state without offsets shows an earlier run", reading("t")+", window: 1h", finding.OffsetsExpired)

		s.with(byWorker, accepting, committed("g.p", cluster.Commits{{Topic: "t"}: {}})).check("a group with offsets does not look", reading("t")+", window: 1h")

		expiring := configured("u", cluster.RetentionMS, "3600000")
		s.with(tooShort, expiring, fromEarliest).check("only the topic that needs snapshots is excluded", reading("'[tu]'")+", window: 1d", finding.StateTopic)
		s.with(tooShort, expiring).check("without another topic the start is refused", reading("u")+", window: 1d", finding.StateTopic, finding.SnapshotsRequired)
		s.with(tooShort, expiring, runningOn("t")).check("a running pipeline goes on", reading("'[tu]'")+", window: 1d", finding.StateTopic)
	})
}
