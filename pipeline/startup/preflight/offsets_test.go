package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
)

func TestCommitsThatShardsContinueFrom(t *testing.T) {
	play(t, "offsets", func(s *scene) {
		s.minutes("ta", 10, 9, 8)
		s.minutes("tb", 10)
		settings := reading("'t*'")
		s.deploy(settings, program.KeepOpen)
		s.with(failing("Commits", errDown)).check("the commits are unknown", settings)
		foreign := s.commitsOf("g.p")
		foreign[stream.Partition{Topic: "tb"}] = checkpoint.Committed{Offset: 1}
		s.with(byWorker, committed("g.p", foreign)).check("a foreign commit excludes only its sink", settings, finding.OffsetsUnusable)
		s.with(byWorker, committed("g.p", cluster.Commits{{Topic: "tb"}: {Offset: 1}})).check("with all its topics", reading("[ta, tb]")+", sink: out", finding.OffsetsUnusable)
		s.with(byWorker).check("another shard is refused", settings+", shard: partition, group_by: $partition", finding.TakeoverRefused)

		s.topic("tc")
		s.topic("td")
		s.topic("td-aggregated", "a result")
		s.topic("te")
		s.topic("te-aggregated")
		exact := reading("[ta, tb, tc, td, te]")
		s.with(runningOn("ta", "tb")).check("only a start can add a topic whose sink has records", exact)
		s.with(runningOn("ta", "tb"), untilEnd).check("a batch run does not look", exact)
		excludedAtStart := func(c *call) { c.Running.Excluded = preflight.Topics{{Name: "tc"}} }
		s.with(runningOn("ta", "tb", "td"), excludedAtStart).check("or a topic that was excluded", exact)
		s.with(runningOn("tc")).check("the pipeline itself writes the sink", reading("[tc, te]")+", sink: td-aggregated")
	})
}
