package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestCompactedOutputs(t *testing.T) {
	play(t, "sinkcompaction", func(s *scene) {
		for _, name := range []string{"t", "out", "out-updates"} {
			s.topic(name)
		}
		settings := reading("t") + ", sink: out, updates: {every: 10s}"
		s.with(configured("out", cluster.CleanupPolicy, "compact")).check("the sink", settings, finding.ResultsCompacted)
		s.with(configured("out-updates", cluster.CleanupPolicy, "compact,delete")).check("the updates topic", settings, finding.ResultsCompacted)
	})
}
