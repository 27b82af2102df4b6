package planner_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestLimitsReplay(t *testing.T) {
	for text, want := range map[string]bool{
		"window: 1m":                           true,
		"window: 1h":                           false,
		"max_replay: 7\n    window: 1h":        true,
		"max_replay: 50000000\n    window: 1h": true,
	} {
		plan := testkit.Parsed(t, "pipelines:\n  p:\n    "+text+"\n    source: a\n    operations: [mean]\n")
		if got := plan.LimitsReplay(); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
