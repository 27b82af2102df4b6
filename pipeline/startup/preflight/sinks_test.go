package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestSinksThatAreMissing(t *testing.T) {
	play(t, "sinks", func(s *scene) {
		s.topic("t", xOne)
		s.topic("u", xOne)
		creating, notCreating := reading("t")+", sink: out", reading("t")+", sink: {topic: out, create: false}"
		s.check("every size and updates topic is created", reading("[t, u]")+", rollups: [1h], updates: {every: 10s}")
		s.check("creation is off", notCreating, finding.SinkMissing)
		invalid := failing("Absent out", kerr.InvalidTopicException)
		s.with(invalid).check("an invalid name cannot be created", creating, finding.SinkInvalid)
		s.with(invalid).check("nor described", notCreating, finding.SinkInvalid)
		s.with(failing("Missing out", errDown)).check("the brokers do not answer", creating, finding.Unavailable)
		s.topic("out")
		s.check("the sink exists", notCreating)
		s.with(failing("List out", errDown), failing("Missing out", errDenied)).check("it is listed with an error", creating, finding.PermissionDenied)
	})
}
