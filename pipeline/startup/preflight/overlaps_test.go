package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestOverlaps(t *testing.T) {
	play(t, "overlaps", func(s *scene) {
		s.topic("ta", xOne)
		s.check("two sources match a topic", "sources: [{topics: 't*', format: json}, {topics: '*a', format: json}]", finding.SourcesOverlap)
		s.check("two pipelines derive the same sink", beside(reading("'t*'"), reading("'*a'")), finding.SinkConflict)
		s.check("another pipeline has the sink by a fixed name", beside(reading("'t*'"), reading("u")+", sink: ta-aggregated"), finding.SinkConflict)
		s.check("the other pipeline does not read the topic", beside(reading("'t*'"), reading("'u*'")))
		s.check("it has another sink", beside(reading("'t*'"), reading("'*a'")+", sink: out"))
	})
}
