package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestDefaultsOfNewerSchemas(t *testing.T) {
	play(t, "defaults", func(s *scene) {
		older, newer := avroRecord("r", "y int"), avroRecord("r", "y int", "x int 5")
		s.avroTopic("t", older, newer)
		s.avroTopic("u", older, newer)
		f := s.with(byBackfill).check
		f("one warning is enough for two topics", "source: {topics: [t, u]}", finding.DefaultsIgnored)
		f("the spec has its own default", "source: t, aggregates: {n: 'sum(x ?? 5)'}")
		s.avroTopic("always", newer)
		f("no older schema lacks the field", "source: always")
		s.avroTopic("mixed", avroRecord("other", "y int"), newer)
		f("the older schema is another type", "source: mixed")
		s.avroTopic("moved", avroRecord("a.r", "y int"), avroRecord("b.r", "y int", "x int 5"))
		f("only the namespace differs", "source: moved", finding.DefaultsIgnored)
		s.avroTopic("unlisted", newer)
		s.putAvro("unlisted", "r", older, 2)
		f("only a record has the older schema", "source: unlisted", finding.DefaultsIgnored)
		s.Subject("always-key", avroRecord("k", "id int"))
		s.Subject("always-key", avroRecord("k", "id int", `site string "home"`))
		f("a field of the key", "source: always, group_by: $key.site", finding.DefaultsIgnored)
	})
}
