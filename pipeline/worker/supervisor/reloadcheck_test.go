package supervisor

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestWhatAReloadRestarts(t *testing.T) {
	plan := func(text string) *planner.Plan {
		return testkit.Parsed(t, "pipelines: {p: {source: a, operations: [mean], "+text+"}}")
	}
	const berlin = "window: {size: 1d, timezone: Europe/Berlin}"
	for next, want := range map[string]string{
		"window: {size: 1d, timezone: Asia/Tokyo}": "[changed [p] unchanged 0]",
		berlin + ", max_replay: 50000000":          "[changed [p] unchanged 0]",
		berlin + ", description: new, id: p":       "[unchanged 1]",
	} {
		f := &fleet{members: map[string]*running{"p": {plan: plan(berlin)}}}
		c, err := f.compare(Reload{Plans: []*planner.Plan{plan(next)}})
		if got := fmt.Sprint(c.attrs(1)); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", next, got, err, want)
		}
	}
}
