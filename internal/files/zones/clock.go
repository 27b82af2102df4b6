package zones

import (
	"fmt"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Parse returns the time zone that a spec names, or nil for UTC.
func Parse(name string) (*time.Location, error) {
	zone, err := Load(name)
	switch {
	case name == "UTC":
		zone = nil
	case name == "Local" || name == "localtime":
		return nil, fmt.Errorf("found %q, which differs from machine to machine. Use the name of a time zone, such as "+
			"Europe/Berlin", name)
	case err != nil && utcOffset.MatchString(name):
		return nil, fmt.Errorf("found %q, but expected the name of an IANA time zone, not an offset. %s", name, zoneForOffset(name))
	case err != nil || name == "":
		return nil, fmt.Errorf("found %q, but expected the exact name of an IANA time zone, such as Europe/Berlin, "+
			"America/Santiago or UTC", name)
	}
	return zone, nil
}

// utcOffset matches GMT-08:00, UTC+2 and +0530. Its groups are the sign, the hours and the minutes.
var utcOffset = regexp.MustCompile(`^(?i:GMT|UTC)? ?([-+\x{2212}])(\d\d?)(?::?(\d\d))?$`)

// zoneForOffset says what to write in place of an offset. Only the whole hours from -12 to +14 have zones of their own.
func zoneForOffset(offset string) string {
	m := utcOffset.FindStringSubmatch(offset)
	hours, _ := strconv.Atoi(m[2]) // These are digits.
	if m[1] != "+" {
		hours = -hours
	}
	hasMinutes := m[3] != "" && m[3] != "00"
	switch {
	case hasMinutes || hours < -12 || hours > 14:
		return "Name a place that has this offset, such as Asia/Kolkata for +05:30"
	case hours == 0:
		return "For this one, write UTC. If the clocks change in summer, name a place instead, such as Europe/London"
	}
	return fmt.Sprintf("For this one, write Etc/GMT%+d, whose sign is the opposite. If the clocks change in summer, "+
		"name a place instead, such as America/Los_Angeles", -hours)
}

// Clock gives, in order, each time at which the clock of a time zone is set, and how far ahead of UTC it
// is from then on, both in ns. It covers all event times. For nil, which is UTC, it gives nothing.
func Clock(zone *time.Location) iter.Seq2[int64, int64] {
	return func(yield func(from, ahead int64) bool) {
		if zone == nil {
			return
		}
		last := -1 << 31
		for at := time.Date(1800, 1, 1, 0, 0, 0, 0, zone); at.Year() < 2140; {
			if _, ahead := at.Zone(); ahead != last {
				if last = ahead; !yield(at.UnixNano(), int64(ahead)*1e9) {
					return
				}
			}
			switch _, end := at.ZoneBounds(); {
			case end.IsZero():
				return
			case end.After(at):
				at = end
			default: // where Go computes zones from a rule, it ends leap years a day early
				at = at.Add(24 * time.Hour)
			}
		}
	}
}

// ParseLocal reads a date, or a date and a time without an offset. It returns what the clocks show, as a time in UTC.
func ParseLocal(text string) (clock time.Time, ok bool) {
	for _, layout := range []string{time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05"} {
		if clock, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil && !clock.IsZero() {
			return clock, true
		}
	}
	return time.Time{}, false
}

// FirstShowing returns when the clocks of a zone first show a time or a later one. That is where a
// calendar window begins. time.Date leaves open what it does if clocks skip the time, or show it twice.
func FirstShowing(clock time.Time, zone *time.Location) time.Time {
	before := clock.Add(-24 * time.Hour).In(zone)
	_, ahead := before.Zone()
	_, change := before.ZoneBounds()
	at := clock.Add(-time.Duration(ahead) * time.Second)
	if change.IsZero() || at.Before(change) {
		return at
	}
	_, ahead = change.Zone()
	if at = clock.Add(-time.Duration(ahead) * time.Second); at.Before(change) {
		return change.UTC()
	}
	return at
}
