package stream

import "fmt"

// This file recognizes local times that are read in the wrong time zone: they lie whole hours from the
// timestamps of their records.

// shiftSlack is how far a clock may be wrong, or a record delayed, ns.
const shiftSlack = int64(30e9)

// Shift follows the records of a topic. Its zero value has seen none.
type Shift struct {
	By          int64 // how far the last event times are ahead of their timestamps, if a zone explains it; else 0
	first, last int64 // the event times in between which that has been so
}

// Add takes the next record. It reports whether that can be in another zone; stamp may be None.
func (s *Shift) Add(at, stamp int64) bool {
	by := zoneBetween(at, stamp)
	switch {
	case by < 0 && at%by == 0: // a value for an hour or a shift has its start, and is sent at its end
	case by != s.By:
		*s = Shift{by, at, at}
	default:
		s.first, s.last = min(s.first, at), max(s.last, at)
	}
	return by != 0
}

// Lasts reports whether the shift has held for some minutes. Records that are sent again in a hurry only pass by it.
func (s *Shift) Lasts() bool { return s.By != 0 && s.last-s.first > 4*shiftSlack }

// zoneBetween returns the whole or half hours, from 1 to 14, that lie between two times, or 0.
func zoneBetween(at, stamp int64) int64 {
	if stamp == None || at < stamp-14*hour-shiftSlack || at > stamp+14*hour+shiftSlack {
		return 0
	}
	by := floorDiv(at-stamp+hour/4, hour/2) * (hour / 2)
	if off := at - stamp - by; max(off, -off) > shiftSlack || max(by, -by) < hour {
		return 0
	}
	return by
}

// Describe says what the shift is, and what to do if it is wrong. zone is the name of time.timezone, or "".
// example is a setting that names one.
func (s *Shift) Describe(field, zone, example string) string {
	what := fmt.Sprintf("event times are %gh ahead of the Kafka record timestamps", float64(s.By)/float64(hour))
	if s.By < 0 {
		what = fmt.Sprintf("event times are %gh behind the Kafka record timestamps", float64(-s.By)/float64(hour))
	}
	if zone != "" {
		return fmt.Sprintf("%s. Check that %s is the time zone of the producer, and note that the zone is not applied "+
			"to numeric Unix times", what, zone)
	}
	return fmt.Sprintf("%s. If %s is a local time, set its time zone, for example with %s", what, field, example)
}
