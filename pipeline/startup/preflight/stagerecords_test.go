package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestWritersThatRecordsShow(t *testing.T) {
	play(t, "stagerecords", func(s *scene) {
		// written creates a topic with some results.
		written := func(topic string, all ...*kgo.Record) {
			s.topic(topic)
			for _, r := range all {
				r.Topic = topic
			}
			s.produce(all...)
		}
		by := func(writer string, ago int) *kgo.Record { return result("", writer, writer, ago, `,"x":1`) }
		ofShard := func(r *kgo.Record) *kgo.Record { return withHeader(r, records.HeaderShard, "raw/0") }
		written("ordered", by("q", 2), by("q", 1))
		s.check("a single shard writes in order", reading("ordered"))
		s.topic("other", xOne)
		s.check("another topic can move on without it", reading("[ordered, other]")+", sink: out, idle: 1m", finding.StageUnordered)
		s.check("not if it has another sink", reading("[ordered, other]")+", idle: 1m")
		written("sharded", ofShard(by("q", 1)))
		s.check("the writer has several shards", reading("sharded"), finding.StageUnordered)
		s.check("a pattern matches its sink", reading("'shard*'"), finding.StageUnordered)
		written("backwards", by("q", 1), by("q", 2))
		s.check("the grace covers the disorder", reading("backwards")+", window: {size: 1m, grace: 1m}")
		s.check("it does not", reading("backwards")+", window: {size: 1m, grace: 59s}", finding.StageUnordered)
		written("repaired", by("q", 1), withHeader(by("q", 9), records.HeaderBackfill, "1"))
		s.check("a backfill is out of order by design", reading("repaired"))
		written("versions", ofShard(result("", "q", "q", 1, `,"x":1,"window_status":"partial"`)))
		s.check("an updates topic is added up", reading("versions"), finding.UpdatesCounted)
		s.check("an updates topic has several shards", reading("versions")+", aggregates: {n: max(x)}", finding.StageUnordered)

		following := func(topic string) string {
			return beside(reading(topic), reading("raw")+", sink: "+topic+", aggregates: {x: sum(x)}")
		}
		s.check("the first stage is in the spec", following("ordered"))
		written("renamed", by("former", 2), by("q", 1))
		s.check("a predecessor has written before it", following("renamed"))
		written("unstarted", by("former", 2))
		s.check("only a predecessor has written", following("unstarted"))
		written("migrated", by("", 2), by("q", 1))
		s.check("a program has written before it", following("migrated"))
		written("between", by("r", 2), by("q", 3), by("q", 1))
		s.check("another pipeline has a window between its own", following("between"), finding.StageUnordered)
		written("shared", by("q", 2), by("r", 3))
		s.check("another pipeline writes after it", following("shared"), finding.StageUnordered)
		written("abreast", by("r", 1), by("q", 1))
		s.check("another pipeline has the same window", following("abreast"), finding.StageUnordered)
		s.check("a producer fills the sample", following("other"), finding.StageUnordered)
		s.check("neither writer is in the spec", reading("shared"), finding.StageUnordered)
		s.check("a topic of dead letters has no order", beside(reading("shared"), reading("raw")+", dead_letter_topic: shared"))
		s.avroTopic("statuses")
		id := s.Register(avroRecord("r", "x int", "window_status string"), "statuses")
		encoded := result("statuses", "q", "q", 1, "")
		encoded.Value = world.Framed(id, 2, 0)
		s.produce(encoded)
		s.check("the schema shows an updates topic", "source: statuses", finding.UpdatesCounted)
	})
}
