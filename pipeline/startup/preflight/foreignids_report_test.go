package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestIDsOfOtherSubjects(t *testing.T) {
	play(t, "foreignids", func(s *scene) {
		older, newer, other := avroRecord("r", "x int"), avroRecord("r", "x long"), avroRecord("a.other", "x int")
		s.avroTopic("t", older, newer)
		s.putAvro("t", "t-value", older, 2)
		s.check("an older version of the subject", "source: t")
		s.putAvro("t", "u-value", other, 2)
		last := s.check("a schema of another topic", "source: t", finding.SchemaForeign).Topics[0].Last()
		s.with(byBackfill).check("a backfill looks too", "source: t", finding.SchemaForeign)
		s.with(failing("Versions", errDown)).check("the versions are unknown", "source: t")
		s.with(failing("Latest a.other", errDown)).check("the record may have its own subject", "source: t")
		recent := s.with(byWorker).check("a worker looks later", "source: t").Topics[0].CheckRecent
		if first, again := recent(s.T.Context(), last), recent(s.T.Context(), last); len(first) != 1 || again != nil {
			s.T.Errorf("got %v and then %v, want one warning", first, again)
		}
		another := &kgo.Record{Topic: "t", Value: world.Framed(s.Subject("v-value", avroRecord("third", "x int")).ID, 2)}
		if found := recent(s.T.Context(), []*kgo.Record{another}); found != nil {
			s.T.Errorf("a second id gives %v", found)
		}
		s.Subject("t-a.other", other)
		s.check("its subject is named after the topic and the record", "source: t")
	})
}
