package backfill_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

func TestBackfillOfSpans(t *testing.T) {
	world.RunBeside(t)
	w := world.NewSpanWorld(t, time.Hour)
	for i, name := range []string{"begins before", "a", "b", "ends after"} {
		w.Declare(name, 30*i, 30*i+20, 30*i+30)
	}
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	for _, written := range []int64{2, 0} {
		plans := []*planner.Plan{testkit.Parsed(t, fmt.Sprintf(world.SpansSpec, "1m"))}
		reports, err := supervisor.Backfill(ctx, program.Config(w.World, "w"), plans, backfill.Request{From: w.At(5), To: w.At(105), Mode: backfill.OnlyMissing})
		if err != nil || reports[0].Written != written {
			t.Fatalf("%+v, %v; want %d results", reports, err, written)
		}
	}
	w.Want(`["a"] 24`, `["b"] 192`)
}
