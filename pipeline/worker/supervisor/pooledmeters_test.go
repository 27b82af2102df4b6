package supervisor_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestMetersThatJoinASeriesAreOneProblem(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: meters, format: json}, window: {size: 20s, grace: 1s}, aggregates: {used: increase(kwh)}}}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meters": 1})
		stop := program.RunsLive(w, []*planner.Plan{plan})
		defer stop()
		for i := range 500 {
			kwh := 1000 + i
			if i >= 250 {
				kwh += []int{0, 45_210, 22_480}[i%3]
			}
			w.PutTexts("meters", 0, time.Now(), fmt.Sprintf(`{"kwh":%d}`, kwh))
			time.Sleep(time.Second)
		}
		w.WantLog(w.Monitor.Pipelines()[0].Events[0].Title, "No longer tracked")
		if active := w.Monitor.Pipelines()[0].Problems; len(active) != 1 || active[0].Code != finding.CounterDrops {
			t.Errorf("got the problems %+v, want only counter-drops", active)
		}
	})
}
