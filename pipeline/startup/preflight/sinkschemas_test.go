package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestSchemasOfSinks(t *testing.T) {
	play(t, "sinkschemas", func(s *scene) {
		s.avroTopic("ta", avroRecord("r", "x int"))
		s.avroTopic("tb", avroRecord("r", "x int", "y int"))
		const settings = "source: ta, sink: out, operations: sum"
		refusing := failing("Compatible", stream.Stopf("the registry refuses the schema"))
		report := s.with(refusing).check("a new subject takes any schema", settings)
		if _, err := s.SinkRegistry().Register(s.T.Context(), "out-value", report.Register[0].Schema); err != nil {
			s.T.Fatal(err)
		}
		s.with(refusing).check("the schema is registered already", settings)
		const wider = "source: {topics: 't*'}, sink: out, operations: sum"
		s.check("a wider schema is compatible", wider)
		s.with(refusing).check("a refusal holds up all topics of the sink", wider, finding.SinkIncompatible)
		s.with(failing("OfSink", errDown)).check("the registry does not answer", settings, finding.Unavailable)

		memory := preflight.NewMemory()
		memory.Reads(s.check("one topic is read", "source: tb, sink: out, operations: sum").Topics[0])
		report = s.with(runningOn("tb"), remembering(memory)).check("a new topic keeps the fields of the others", wider)
		if _, has, _ := report.Sinks["out"].Schema.Field("sum_y"); !has {
			s.T.Errorf("the sink lacks sum_y: %s", report.Sinks["out"].Schema.Text())
		}

		s.topic("plain", xOne)
		s.with(byWorker, refusing).check("a sample shows the fields of JSON", reading("plain")+", sink: {topic: out, format: avro}, operations: max", finding.SinkIncompatible)
		s.avroTopic("clash", avroRecord("r", "v_0 int", `v {"type":"array","items":"int"}`))
		s.check("two fields have one name", "source: {topics: clash, fields: ['*', 'v[0]']}, operations: sum", finding.FieldConflict)
		exporting := specText("source: tb, sink: out, operations: sum, export: sums") + "\ndatabases: {main: {postgres: {env: DATABASE_URL}}}"
		sink := s.check("an export needs the fields before the first record", exporting).Sinks["out"]
		if sink.Described == nil || sink.Sampled == nil || len(sink.Described.Sources[0]) != 2 {
			s.T.Errorf("the schemas show %v, and the records %v", sink.Described, sink.Sampled)
		}
	})
}
