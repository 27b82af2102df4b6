package zones

import (
	"fmt"
	"iter"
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
	case err != nil || name == "":
		return nil, fmt.Errorf("found %q, but expected the exact name of an IANA time zone, such as Europe/Berlin, "+
			"America/Santiago or UTC", name)
	}
	return zone, nil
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
