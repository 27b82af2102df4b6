package preflight_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestTopicOfSpans(t *testing.T) {
	play(t, "spans", func(s *scene) {
		s.topic("t", xOne)
		from := func(topic, more string) string {
			return reading("t") + ", window: {from: {topic: " + topic + ", format: json}, start: a, end: b, wait: 1h" + more + "}"
		}
		// The times of a span are seconds after its record was written.
		span := func(start, end int64) string {
			written := sceneTime.Add(-time.Minute).Unix()
			return fmt.Sprintf(`{"run":"r","a":%d,"b":%d}`, written+start, written+end)
		}
		s.topic("runs", span(-20, -10), span(-10, 0))
		if report := s.check("the spans are in order", from("runs", "")); report.Spans == nil || report.Spans.Name != "runs" {
			s.T.Errorf("the topic of spans is %v", report.Spans)
		}
		s.check("the topic is misspelled", from("rnus", ""), finding.TopicMissing)
		s.check("no topic is like it", from("batches", ""), finding.TopicMissing)
		s.check("another pipeline will create it", beside(from("batches", ""), reading("u")+", sink: batches, aggregates: {a: min(x), b: max(x)}"))
		s.with(failing("Missing batches", errDown)).check("the brokers do not say", from("batches", ""))
		s.with(failing("Settings runs", errDown)).check("its settings are unknown", from("runs", ""))
		s.with(configured("runs", cluster.CleanupPolicy, "compact")).check("it is compacted", from("runs", ""), finding.SourceCompacted)
		s.check("a kept field is misspelled", from("runs", ", keep: rnu"), finding.FieldNotSeen)

		s.topic("overlapping", span(-30, -10), span(-20, -5), span(-15, 0))
		s.check("spans overlap", from("overlapping", ""), finding.SpansLost)
		s.check("they may", from("overlapping", ", overlap: true"))
		s.with(byBackfill).check("a backfill does not judge them", from("overlapping", ""))
		for name, lead := range map[string]int64{"lead19": 19, "lead20": 20, "lead39": 39, "lead40": 40} {
			s.topic(name, span(0, lead))
		}
		s.check("a span ends 19 s ahead", from("lead19", ""))
		s.check("20 s suggest TAI", from("lead20", ""), finding.SpansInTAI)
		s.check("so do 39 s", from("lead39", ""), finding.SpansInTAI)
		s.check("40 s do not", from("lead40", ""))
		s.topic("half", span(-10, 0), span(0, 37))
		s.check("half of the spans are too few", from("half", ""))
		s.topic("tai", span(50, 74))
		s.check("the spec says TAI", from("tai", ", scale: tai"))
	})
}
