package preflight_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

func TestReplayOfRecordsWithoutASchema(t *testing.T) {
	play(t, "unreadable", func(s *scene) {
		kept, lost := avroRecord("r", "x int"), avroRecord("r", "x long")
		s.avroTopic("t")
		s.avroTopic("u")
		s.putAvro("t", "t-value", kept, 2)
		s.putAvro("t", "t-value", lost, 2)
		s.putAvro("u", "u-value", kept, 2)
		const settings = "source: {topics: [t, u]}, window: 2m, sink: {topic: out, format: json}"
		s.deploy(settings, program.KeepOpen, func(c *kafka.Config) { c.Registries = map[string]string{"source": s.Source} })
		complete := s.Source
		// knowing replaces the registry with one that has a single schema.
		knowing := func(id int, schema string) {
			fake := srfake.NewRegistry()
			fake.SeedSchema("t-value", 1, id, sr.Schema{Schema: schema})
			s.Source = world.ServerFor(s.T, fake.Handler())
			s.Register(schema, "u")
		}
		knowing(2, lost)
		s.with(byWorker).check("the first records have lost their schema", settings, finding.OffsetsUnusable, finding.OffsetsUnusable)
		knowing(1, kept)
		s.with(byWorker).check("a later record is left to the worker", settings)

		met := &checkpoint.Unreadable{Partition: stream.Partition{Topic: "t"}, Offset: 1, Schema: 2}
		memory := preflight.NewMemory()
		memory.RememberUnreadable(fmt.Errorf("stopped: %w", met))
		refused := s.with(byWorker, remembering(memory)).check("the worker has stopped at it", settings, finding.OffsetsUnusable)
		accepted := s.with(byWorker, accepting).check("--accept-offsets tries all records", settings)
		if refused.Origin.IsAccepted(met) || !accepted.Origin.IsAccepted(met) {
			s.T.Error("the loss has to be accepted with the flag, and only then")
		}
		s.with(runningOn(), accepting, remembering(memory)).check("a running pipeline accepts no loss", settings, finding.OffsetsUnusable)
		s.Source = complete
		s.with(byWorker, remembering(memory)).check("the schema is back", settings)
	})
}
