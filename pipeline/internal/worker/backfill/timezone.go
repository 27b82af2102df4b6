package backfill

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file helps a user whose range contains no entire window because the windows follow a time zone. The usual
// mistake is to ask for a day of UTC, which overlaps two local days and contains neither.

// timeZoneHint returns the end of the error message for such a range, or "" if the windows have no time zone. from
// and to are the requested times, in nanoseconds since the epoch. The hint widens them to the boundaries of windows.
func (j *Job) timeZoneHint(from, to int64) string {
	zone := j.Plan.Spec.Window.Timezone
	if zone == nil {
		return ""
	}
	plan := planner.Open(j.Plan)
	// Pane rounds down to a boundary of windows, and Ceil rounds up.
	local := func(t int64) string { return time.Unix(0, t).In(zone).Format(time.RFC3339) }
	return fmt.Sprintf(". Windows follow the time zone %s, so use `--from %s --to %s` to get all that overlap your "+
		"range",
		zone, local(plan.Pane(from)), local(plan.Ceil(to)))
}
