package stream

import (
	"iter"
	"math"
	"sort"
)

const (
	hour = int64(3600e9)
	day  = 24 * hour

	// Monday is the first Monday of 1970: the Offset of weeks.
	Monday = 4 * day

	// A calendar has no boundaries that are further from the epoch than this and one window: they would overflow.
	farthest = 270 * 366 * day
)

// Calendar has the boundaries of windows that follow a local clock, or months. A window begins when the
// local clock reaches a boundary, or jumps over one. When the clock is set back, it reaches some boundaries
// twice. Windows of an hour or less then begin both times, and longer ones only the first time: so every
// hour has 60 minutes, and a day of 25 hours is one window.
type Calendar struct {
	grid    grid
	periods []period // ascending; the first has no beginning
	longest int64
}

// period is a span of time in which the local clock is not set.
type period struct {
	from  int64
	ahead int64 // of UTC
	jump  int64 // how far the clock was set forward at from, or back
}

// NewCalendar returns the calendar of windows that are months long or, if that is 0, size. They begin offset
// later on the local clock. zone gives, in order, each time at which that clock is set, and how far ahead
// of UTC it is from then on. Its first pair holds for all earlier times too; without any, the clock is UTC.
func NewCalendar(size, months, offset int64, zone iter.Seq2[int64, int64]) *Calendar {
	c := &Calendar{grid: grid{size, months, offset}}
	var most int64 // by which the clock was set back
	for from, ahead := range zone {
		p := period{from: math.MinInt64, ahead: ahead}
		if n := len(c.periods); n > 0 {
			p.from, p.jump = from, ahead-c.periods[n-1].ahead
		}
		c.periods = append(c.periods, p)
		if from > 0 {
			most = max(most, -p.jump)
		}
	}
	if c.periods == nil {
		c.periods = []period{{from: math.MinInt64}}
	}
	if c.longest = size; size > hour {
		c.longest += most
	}
	return c
}

// Longest is the length of the longest window since 1970.
func (c *Calendar) Longest() int64 { return c.longest }

// Floor is the last boundary at or before t, or None.
func (c *Calendar) Floor(t int64) int64 {
	if t < -farthest {
		return None
	}
	t = min(t, farthest)
	for i := c.search(t); ; i-- {
		p := c.periods[i]
		at := c.grid.floor(t+p.ahead) - p.ahead
		switch {
		case at >= p.from && !c.repeats(p, at):
			return at
		case at < p.from && at+p.jump >= p.from:
			return p.from // the clock has jumped over it
		}
		t = p.from - 1
	}
}

// Next is the first boundary after t, or the largest time.
func (c *Calendar) Next(t int64) int64 {
	if t > farthest {
		return math.MaxInt64
	}
	t = max(t, -farthest)
	for i := c.search(t); ; i++ {
		p := c.periods[i]
		at := c.grid.next(t+p.ahead) - p.ahead
		for c.repeats(p, at) {
			at = c.grid.next(at+p.ahead) - p.ahead
		}
		if i+1 == len(c.periods) || at < c.periods[i+1].from {
			return at
		}
		if t = c.periods[i+1].from; c.Floor(t) == t {
			return t
		}
	}
}

// search returns the index of the period that holds t.
func (c *Calendar) search(t int64) int {
	return sort.Search(len(c.periods), func(i int) bool { return c.periods[i].from > t }) - 1
}

// repeats reports whether a window has begun before at the local time that at has.
func (c *Calendar) repeats(p period, at int64) bool {
	return p.jump < 0 && at < p.from-p.jump && c.grid.size > hour
}

// grid has the boundaries on a clock that is never set.
type grid struct{ size, months, offset int64 }

func (g grid) floor(t int64) int64 {
	if g.months == 0 {
		return floorDiv(t-g.offset, g.size)*g.size + g.offset
	}
	return monthStart(g.firstMonth(t)) + g.offset
}

func (g grid) next(t int64) int64 {
	if g.months == 0 {
		return g.floor(t) + g.size
	}
	return monthStart(g.firstMonth(t)+g.months) + g.offset
}

// firstMonth is the first month of the window that holds t. January 1970 is 0.
func (g grid) firstMonth(t int64) int64 {
	t -= g.offset
	month := floorDiv(t, averageMonth) + 1
	for monthStart(month) > t {
		month--
	}
	return floorDiv(month, g.months) * g.months
}

// averageMonth is a month of the Gregorian calendar, of which 4,800 have 146,097 days.
const averageMonth = day / 4800 * 146_097

// monthStart is the time at which a month begins. It counts years from March, so that a leap day is last.
func monthStart(month int64) int64 {
	const marchOfYearZero = -719_468 // days
	month += 1970*12 - 2
	year, inYear := month/12, month%12
	return (marchOfYearZero + 365*year + year/4 - year/100 + year/400 + (153*inYear+2)/5) * day
}

func floorDiv(a, b int64) int64 {
	if a%b < 0 {
		return a/b - 1
	}
	return a / b
}
