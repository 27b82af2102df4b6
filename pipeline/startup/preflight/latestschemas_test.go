package preflight_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/sr"
)

// If the source registry knows none of the schema ids in a topic, the registry is wrong, and not
// the records: they are no dead letters, and are read when the registry is right.
func TestRegistriesSwapped(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount-a": 1, "mount-b": 1})
	for _, topic := range []string{"mount-a", "mount-b"} {
		w.Put(topic, 0, "", world.Epoch, world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0})
	}
	text := strings.Replace(world.Sums1s, "source: mount", "source: mount-*", 1)
	cfg := program.Config(w, "w")
	cfg.UntilEnd = true
	cfg.Registries = map[string]string{spec.SourceRegistry: w.Sink, spec.SinkRegistry: w.Source}
	_, err := kafka.Run(context.Background(), cfg, []*planner.Plan{testkit.Parsed(t, text)})
	for _, want := range []string{"pipeline p: the source registry does not know the schema ids in the last records of 2 topics (mount-a: [", "Check that it is the right registry."} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
	if sum, err := program.RunAll(w, text, 1, true); err != nil || sum.Aggregated != 4 || sum.Bad != 0 {
		t.Errorf("with the right registry: %+v, %v; want 4 aggregated", sum, err)
	}
}

// The schema of a topic does not depend on which record is the last: one that nobody can read
// does not hide the others.
func TestLastRecordIsUnknown(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	id := int32(w.Register(world.Record(`{"name":"value0","type":"double"}`), "elsewhere"))
	known := string(avro.AppendDoubles(nil, id, 1))
	w.PutTexts("mount", 0, world.Epoch, known, known, string(avro.AppendDoubles(nil, 4711, 1)))
	if sum, err := program.RunAll(w, world.Sums1s, 1, true); err != nil || sum.Aggregated != 2 || sum.Bad != 1 {
		t.Errorf("%+v, %v; want 2 aggregated and 1 bad", sum, err)
	}
}

// Ids are small numbers, so a wrong registry often has other schemas under the same ids.
func TestRegistryWithOtherSchemas(t *testing.T) {
	w := world.NewBare(t, "mount")
	id := w.Subject("other", `{"type":"record","name":"o","fields":[{"name":"value0","type":"int"}]}`).ID
	w.PutRaw(nil, []byte{0, 0, 0, 0, byte(id), 2, 2, 2})
	if sum, err := program.RunAll(w, world.Sums1s, 1, true); err == nil || !strings.Contains(err.Error(), "Check that it is the right registry.") || sum.Bad != 0 {
		t.Fatalf("%+v, %v; want a refusal, and no dead letter", sum, err)
	}
	w.PutRaw(nil, []byte{0, 0, 0, 0, byte(id), 2}) // one record that matches shows that the registry is right
	if sum, err := program.RunAll(w, world.Sums1s, 1, true); err != nil || sum.Aggregated != 1 || sum.Bad != 1 {
		t.Errorf("%+v, %v; want 1 aggregated and 1 bad", sum, err)
	}
}

func TestSchemasInRecords(t *testing.T) {
	play(t, "latestschemas", func(s *scene) {
		s.avroTopic("empty")
		s.check("no subject and no records", "source: empty")
		s.with(failing("Latest", errDown)).check("the registry does not answer", "source: empty", finding.Unavailable)
		s.with(failing("Tails", errDown)).check("the records cannot be read", "source: empty", finding.Unavailable)
		s.topic("t", string(world.Framed(77, 2)))
		s.topic("u", string(world.Framed(78, 2)))
		s.check("unknown ids", "source: {topics: [t, u]}", finding.WrongRegistry, finding.WrongRegistry)
		s.with(byBackfill, committed("g.p", cluster.Commits{{Topic: "t"}: {Offset: 1}})).check("the group has read them", "source: t")
		s.with(byBackfill, committed("g.p", cluster.Commits{{Topic: "t"}: {Offset: 0}})).check("the group has read nothing", "source: t", finding.WrongRegistry)
		s.with(failing("Commits", errDown)).check("the commits are unknown", "source: t", finding.Unavailable)
		s.check("the registry is that of sinks", "source: {topics: t, registry: sink}", finding.WrongRegistry)
		s.topic("long", "\x00\x00\x00\x00\x00\x00\x00\x07")
		s.check("a small long", "source: long", finding.WrongFormat)
		s.topic("large", "\x00\x00\x01\x9e\x12\x34\x56\x07")
		s.check("a large long", "source: large", finding.WrongRegistry)
		s.topic("mismatch")
		s.putAvro("mismatch", "r", avroRecord("r", "x double"), 2)
		s.check("the id has another schema", "source: mismatch", finding.WrongRegistry)

		s.topic("messages")
		const messages = `syntax = "proto3"; message A { double x = 1; } message B { double y = 1; }`
		s.put("messages", time.Minute, s.Framed("messages", sr.TypeProtobuf, messages, `{"x":1}`)...)
		s.check("only records show which message a topic has", "source: messages, operations: sum")
	})
}
