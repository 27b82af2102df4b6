package backfill

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// timeZoneHint explains a range without a whole window, if windows follow a time zone: a day of UTC is the usual
// mistake. It returns the end of a message, or "".
func (j *Job) timeZoneHint(from, to int64) string {
	zone, plan := j.Plan.Spec.Window.Timezone, planner.Open(j.Plan)
	if zone == nil {
		return ""
	}
	local := func(t int64) string { return time.Unix(0, t).In(zone).Format(time.RFC3339) }
	return fmt.Sprintf("; windows follow the clock of %s, and --from %s --to %s has all that the range touches", zone, local(plan.Pane(from)), local(plan.Ceil(to)))
}
