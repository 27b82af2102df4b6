package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// Two spans with one key and one end are two results.
func TestBackfillTellsSpansWithOneEndApart(t *testing.T) {
	w := newSpanWorld(t, time.Hour)
	plan := testkit.Parsed(t, strings.Replace(fmt.Sprintf(spansSpec, "1m"), "keep:", "overlap: true, keep:", 1))
	request := BackfillRequest{From: w.first.Add(-time.Minute), To: w.first.Add(time.Minute), Mode: BackfillOnlyMissing}
	for present, from := range []int{20, 0} {
		w.declare("a", from, 30, 40+present)
		reports, err := Backfill(t.Context(), w.config("w"), []*planner.Plan{plan}, request)
		if err != nil || reports[0].Written != 1 || reports[0].Present != int64(present) {
			t.Fatalf("%+v, %v; want 1 written and %d present", reports, err, present)
		}
	}
}
