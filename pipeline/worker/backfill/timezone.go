package backfill

import (
	"fmt"
	"time"
)

// This file helps a user whose range contains no entire window because the windows follow a time zone. The usual
// mistake is to ask for a day of UTC, which overlaps two local days and contains neither.

// timeZoneHint returns the end of the error message for such a range, or "" if the windows have no time zone. c.from
// and c.to are the requested times, in nanoseconds since the epoch. The hint widens them to the boundaries of windows.
func (c *coverage) timeZoneHint() string {
	zone := c.plan.Spec.Window.Timezone
	if zone == nil {
		return ""
	}
	// Pane rounds down to a boundary of windows, and Ceil rounds up.
	local := func(t int64) string { return time.Unix(0, t).In(zone).Format(time.RFC3339) }
	return fmt.Sprintf(". Windows follow the time zone %s, so use `--from %s --to %s` to get all that overlap your "+
		"range",
		zone, local(c.plan.Pane(c.from)), local(c.plan.Ceil(c.to)))
}
