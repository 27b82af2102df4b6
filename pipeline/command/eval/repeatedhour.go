package eval

import (
	"fmt"
	"math"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file warns of local times in the hour that repeats when daylight saving time ends. In Berlin, 02:30 on
// 2025-10-26 is both 00:30 and 01:30 UTC. A worker chooses by the record's Kafka timestamp, but a line has none, so it
// always gets the earlier time. The order of the lines cannot be relied on instead: two rows for 02:00 may be two
// hours, two devices or a duplicate.

// repeatedHour watches the event times of one source.
type repeatedHour struct {
	source   *planner.Source
	suspects lines
	refuted  bool // other lines show that the suspects have another explanation
	// isStamped says that all lines have the timestamp of --timestamp, which may put both hours into the second one.
	isStamped bool
	previous  int64 // the event time of the previous row, in ns
}

func (h *repeatedHour) add(at int64, line int) {
	switch {
	case h.refuted:
	case h.source.Zone != nil:
		h.addInZone(at, line)
	default:
		h.addWithoutZone(at, line)
	}
}

func (h *repeatedHour) addInZone(at int64, line int) {
	zone := h.source.Zone
	local := zone.Local(at)
	if h.isStamped {
		if zone.Instant(local, math.MinInt64) != zone.Instant(local, math.MaxInt64) {
			h.suspects.add(line)
		}
		return
	}
	if zone.Instant(local, math.MaxInt64) > at {
		h.suspects.add(line)
	}
	// Only a time with an offset, or one that counts from the epoch, can be in the second of the two hours.
	h.refuted = zone.Instant(local, math.MinInt64) < at
}

// addWithoutZone looks for local times that are read as UTC. They step back by most of an hour on a Sunday night in
// autumn, which is in April in the southern hemisphere, and at no other time.
func (h *repeatedHour) addWithoutZone(at int64, line int) {
	back := time.Duration(h.previous - at)
	h.previous = at
	if back < 30*time.Minute || back > time.Hour {
		return
	}
	t := time.Unix(0, at).UTC()
	inAutumn := t.Month() == time.October || t.Month() == time.November || t.Month() == time.April
	h.refuted = !inAutumn || t.Weekday() != time.Sunday || t.Hour() > 3
	h.suspects.add(line)
}

// warning returns "" if there is nothing to warn of.
func (h *repeatedHour) warning() string {
	hour := "the first one"
	if h.isStamped {
		hour = "one of them"
	}
	consequence := "If these are local times, both hours were counted in " + hour + ", so the results around it are wrong. " +
		"Use times with a UTC offset, such as 2025-10-26T02:30+01:00, or a field with Unix time."
	switch {
	case h.refuted || h.suspects.n == 0:
		return ""
	case h.source.Zone == nil:
		return fmt.Sprintf("The time steps back in %v, as it does when daylight saving time ends and an hour repeats. %s", &h.suspects, consequence)
	}
	return fmt.Sprintf("The input has times in the hour that repeats when daylight saving time ends (%v). %s", &h.suspects, consequence)
}
