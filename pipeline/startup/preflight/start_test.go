package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/spec"
)

func TestStartThatHasNoEffect(t *testing.T) {
	play(t, "start", func(s *scene) {
		s.minutes("t", 10, 9)
		s.minutes("u", 5)
		deployed := reading("t") + ", start: -1h"
		s.deploy(deployed)
		s.with(byWorker).check("the start stays in the spec", deployed)
		s.with(byWorker).check("it is removed", reading("t"))
		changed := reading("t") + ", start: -2h"
		s.with(byWorker).check("it is changed", changed, finding.StartIgnored)
		s.with(byWorker, func(c *call) { c.Began = sceneTime }).check("a restart does not warn again", changed)
		s.with(byWorker, fromEarliest).check("the flag", deployed, finding.StartIgnored)
		s.with(byWorker, fromEarliest).check("the flag applies to a new topic", reading("[t, u]"))
		latest := func(c *call) { c.Start = &spec.Start{Kind: spec.StartLatest} }
		s.with(byWorker, latest).check("unless it is a later start", reading("[t, u]"), finding.StartIgnored)
		s.with(byWorker, latest, withoutOffsets).check("a first start follows the flag", reading("u"))
		s.with(byWorker, withoutOffsets).check("a sink that another pipeline writes cannot be reset",
			beside(reading("'t*'"), reading("'u*'")+", dead_letter_topic: t-aggregated"), finding.WindowsWrittenTwice)
	})
}
