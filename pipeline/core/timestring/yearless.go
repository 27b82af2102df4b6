package timestring

// This file reads the times of syslog (RFC 3164), which have no year. They get the year that brings them nearest to
// another time, which is the timestamp of their record:
//
//	Dec 31 23:59:58   near 2027-01-01 00:00:03   is in 2026
//	Jan  1 00:00:02   near 2026-12-31 23:00:02   is in 2027, as it is for a sender east of Greenwich
//	Feb 29 12:00:00   near 2026-03-01            is no time, because neither 2026 nor a year beside it has that day

// Yearless is a date and a time of day without a year or an offset.
type Yearless struct {
	month, day int64
	clock      int64 // ns since midnight
}

// ParseYearless reads a time such as "Dec 24 18:00:00" or "Dec  4 18:00:00.250". The day may have one digit or two.
func ParseYearless(b []byte) (y Yearless, ok bool) {
	b = unwrap(trimSpaces(b))
	if len(b) < len("Dec 4 18:00:00") || b[3] != ' ' {
		return y, false
	}
	y.month = int64(indexName(months, string(b[:3]))) + 1
	p := parser{rest: b[4:]}
	p.skip(' ')
	y.day = p.short(1, 31)
	p.either(" ")
	hour := p.digits(2, 0, 23)
	p.either(":")
	y.clock = (hour*3600 + p.minutes(true)) * second
	y.clock += p.nanos
	return y, y.month > 0 && !p.bad && len(p.rest) == 0
}

// Near returns the time in the year that brings it nearest to another time, both in ns since the epoch. It is read as
// UTC. Of two years that are equally near, it takes the earlier. ok is false if the date does not exist in the year of
// near, or in the year before or after it.
func (y Yearless) Near(near int64) (ns int64, ok bool) {
	const day = 86400 * second
	if near < -Furthest || near > Furthest {
		return 0, false
	}
	middle := yearOf(floor(near, day))
	for year := middle - 1; year <= middle+1; year++ {
		var p parser
		at := p.day(year, y.month, y.day)*day + y.clock
		isNearer := !ok || at-near < near-ns // The candidates ascend.
		if !p.bad && isNearer {
			ns = at
			ok = true
		}
	}
	return ns, ok && -Furthest <= ns && ns <= Furthest
}
