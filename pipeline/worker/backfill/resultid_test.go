package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// Two spans with one key and one end are two results.
func TestBackfillTellsSpansWithOneEndApart(t *testing.T) {
	w := world.NewSpanWorld(t, time.Hour)
	plan := testkit.Parsed(t, strings.Replace(fmt.Sprintf(world.SpansSpec, "1m"), "keep:", "overlap: true, keep:", 1))
	request := backfill.Request{From: w.First.Add(-time.Minute), To: w.First.Add(time.Minute), Mode: backfill.OnlyMissing}
	for present, from := range []int{20, 0} {
		w.Declare("a", from, 30, 40+present)
		reports, err := supervisor.Backfill(t.Context(), program.Config(w.World, "w"), []*planner.Plan{plan}, request)
		if err != nil || reports[0].Written != 1 || reports[0].Present != int64(present) {
			t.Fatalf("%+v, %v; want 1 written and %d present", reports, err, present)
		}
	}
}
