package timestring

import (
	"iter"
	"math"
	"sort"
)

// Zone is the clock of a time zone; nil is UTC. It is immutable. All times are ns.
type Zone struct {
	from  []int64 // when the clock is set, ascending; the first has no beginning
	ahead []int64 // of UTC, from then on
}

// NewZone takes, in order, each time at which a clock is set, and how far ahead of UTC it is from then on.
func NewZone(clock iter.Seq2[int64, int64]) *Zone {
	z := &Zone{}
	for from, ahead := range clock {
		z.from, z.ahead = append(z.from, from), append(z.ahead, ahead)
	}
	if z.from == nil {
		return nil
	}
	z.from[0] = math.MinInt64
	return z
}

// period returns the index of the setting that holds at a time.
func (z *Zone) period(at int64) int {
	return sort.Search(len(z.from), func(i int) bool { return z.from[i] > at }) - 1
}

// Local returns what the clock shows at a time, as if that were UTC.
func (z *Zone) Local(at int64) int64 {
	if z == nil {
		return at
	}
	return at + z.ahead[z.period(at)]
}

// Instant is the inverse of Local. If the clock shows local twice, it returns the time that is nearer to
// near; so with math.MinInt64 the first. If the clock skips it, it is read by a clock that was not set yet.
func (z *Zone) Instant(local, near int64) int64 {
	if z == nil {
		return local
	}
	const day = 86400 * second // no clock is so far from UTC
	i := z.period(local - day)
	for i+1 < len(z.from) && local-z.ahead[i] >= z.from[i+1] && local-z.ahead[i+1] >= z.from[i+1] {
		i++
	}
	first := local - z.ahead[i]
	if i+1 < len(z.from) {
		if again := local - z.ahead[i+1]; again >= z.from[i+1] && near > first+(again-first)/2 {
			return again
		}
	}
	return first
}

// Date returns the month and the day of the month of a time in UTC, both from 1.
func Date(at int64) (month, day int64) {
	days := floor(at, 86400*second)
	year := yearOf(days)
	for month, day = 1, days-daysBefore(year)+1; day > monthDays(year, month); month++ {
		day -= monthDays(year, month)
	}
	return month, day
}

// yearOf returns the year of a day, which is counted from the epoch.
func yearOf(days int64) int64 {
	year := 1970 + floor(days*400, 146097) + 1 // 400 years have so many days
	for daysBefore(year) > days {
		year--
	}
	return year
}
