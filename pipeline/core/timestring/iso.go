package timestring

import (
	"bytes"
	"unicode/utf8"
)

// parser takes parts off the start of a text.
type parser struct {
	rest    []byte
	nanos   int64 // the fraction of the second
	bad     bool  // a part was not as expected
	unclear bool  // only a name says which zone it is
	zoned   bool  // it has an offset
}

// skip takes c, if it is next.
func (p *parser) skip(c byte) bool {
	if len(p.rest) == 0 || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// either takes one of the bytes in set.
func (p *parser) either(set string) (found byte) {
	if len(p.rest) == 0 {
		p.bad = true
		return 0
	}
	found, p.rest = p.rest[0], p.rest[1:]
	for i := range len(set) {
		if set[i] == found {
			return found
		}
	}
	p.bad = true
	return 0
}

// run is the number of digits that come next, up to limit.
func (p *parser) run(limit int) (n int) {
	for n < min(len(p.rest), limit) && p.rest[n]-'0' < 10 {
		n++
	}
	return n
}

// digits takes count digits, whose number must be in [from, to].
func (p *parser) digits(count int, from, to int64) (n int64) {
	if p.run(count) < count {
		p.bad = true
		return from
	}
	for _, c := range p.rest[:count] {
		n = 10*n + int64(c-'0')
	}
	p.rest = p.rest[count:]
	if n < from || n > to {
		p.bad = true
		return from
	}
	return n
}

// short takes one or two digits, whose number must be in [from, to].
func (p *parser) short(from, to int64) int64 { return p.digits(max(1, p.run(2)), from, to) }

// date takes a date, and returns days since the epoch. Its parts have hyphens between them, or none:
// a month and a day, a week and its day, or the day of the year.
func (p *parser) date() int64 {
	year := p.digits(4, 0, 9999)
	hyphens := p.skip('-')
	switch {
	case !hyphens && p.skip('/'): // as in Go's log
		month := p.short(1, 12)
		p.either("/")
		return p.day(year, month, p.short(1, 31))
	case p.skip('W'):
		week := p.digits(2, 1, weeks(year))
		if hyphens {
			p.either("-")
		}
		return monday(year) + 7*(week-1) + p.digits(1, 1, 7) - 1
	case p.run(4) == 3:
		return daysBefore(year) + p.digits(3, 1, 365+leap(year)) - 1
	}
	month := p.digits(2, 1, 12)
	if hyphens {
		p.either("-")
	}
	return p.day(year, month, p.digits(2, 1, 31))
}

// day returns the days from the epoch to a date, which must exist.
func (p *parser) day(year, month, day int64) int64 {
	if p.bad || day > monthDays(year, month) {
		p.bad = true
		return 0
	}
	days := daysBefore(year) + day - 1
	for m := int64(1); m < month; m++ {
		days += monthDays(year, m)
	}
	return days
}

// daysBefore returns the days from the epoch to the first of January.
func daysBefore(year int64) int64 {
	before := year - 1                                                                      // the years before this one; the year 0 has 366 days
	return before*365 + floor(before, 4) - floor(before, 100) + floor(before, 400) - 719162 // 1970-01-01 counted from 0001-01-01
}

// monday returns the days from the epoch to the Monday of the year's first week: the one with the
// fourth of January.
func monday(year int64) int64 {
	fourth := daysBefore(year) + 3
	return fourth - (fourth + 3 - 7*floor(fourth+3, 7)) // 1970-01-01 was a Thursday
}

// weeks is the number of weeks of a year, 52 or 53.
func weeks(year int64) int64 { return (monday(year+1) - monday(year)) / 7 }

func leap(year int64) int64 { return monthDays(year, 2) - 28 }

func floor(n, d int64) int64 {
	if n < 0 {
		return (n - d + 1) / d
	}
	return n / d
}

func monthDays(year, month int64) int64 {
	switch {
	case month == 2 && year%4 == 0 && (year%100 != 0 || year%400 == 0):
		return 29
	case month == 2:
		return 28
	case month == 4 || month == 6 || month == 9 || month == 11:
		return 30
	}
	return 31
}

// clock takes a time of day, and returns seconds. Minutes and seconds may be left out: Java does not
// write a second that is 0. A second 60 is a leap second, and counts as the next one. 24:00 is the end
// of the day.
func (p *parser) clock() int64 {
	hour, rest := p.digits(2, 0, 24), int64(0)
	if colon := p.skip(':'); colon || p.run(2) == 2 {
		rest = p.minutes(colon)
	}
	p.bad = p.bad || hour == 24 && (rest > 0 || p.nanos > 0)
	return hour*3600 + rest
}

// looseClock is clock for an hour that may have one digit, and AM or PM after it.
func (p *parser) looseClock() (seconds int64) {
	if p.run(2) == 1 {
		seconds = p.short(0, 9) * 3600
		p.either(":")
		seconds += p.minutes(true)
	} else {
		seconds = p.clock()
	}
	space, size := utf8.DecodeRune(p.rest)
	after := parser{rest: p.rest[size:]}
	if pm := after.word("PM"); isBlank(space) && (pm || after.word("AM")) {
		p.rest = after.rest
		return p.half(seconds, pm)
	}
	return seconds
}

// half moves a time of day to its half of the day: 12 AM is midnight, and 12 PM noon.
func (p *parser) half(seconds int64, pm bool) int64 {
	const hours = 12 * 3600
	p.bad = p.bad || seconds < 3600 || seconds >= hours+3600
	if seconds %= hours; pm {
		seconds += hours
	}
	return seconds
}

// minutes takes what follows the hour, and returns seconds.
func (p *parser) minutes(colon bool) int64 {
	minute, seconds := p.digits(2, 0, 59), int64(0)
	if colon && p.skip(':') || !colon && p.run(2) == 2 {
		seconds = p.digits(2, 0, 60)
		p.fraction()
	}
	p.bad = p.bad || seconds == 60 && minute%15 < 14 // offsets are whole quarters of an hour
	return minute*60 + seconds
}

// fraction takes the fraction of a second, if there is one.
func (p *parser) fraction() {
	if !p.skip('.') && !p.skip(',') {
		return
	}
	n := p.run(len(p.rest))
	for i, unit := 0, int64(second/10); i < n && unit > 0; i, unit = i+1, unit/10 {
		p.nanos += int64(p.rest[i]-'0') * unit
	}
	p.rest, p.bad = p.rest[n:], p.bad || n == 0
}

// zone takes the offset from UTC, if there is one, and returns seconds.
func (p *parser) zone() (seconds int64) {
	named := false // the zone's name may follow
	p.skip(' ')
	switch p.zoned = len(p.rest) > 0; {
	case !p.zoned || p.skip('Z') || p.skip('z'):
	case p.word("UTC") || p.word("GMT"):
		if p.skip(' '); len(p.rest) > 0 && (p.rest[0] == '+' || p.rest[0] == '-') {
			seconds, named = p.offset(1), true
		}
	case p.rest[0]|0x20-'a' < 26:
		p.unclear = !p.bad
		return 0
	default:
		seconds, named = p.offset(2), true
	}
	p.remark(named)
	return seconds
}

func (p *parser) word(word string) bool {
	rest, ok := bytes.CutPrefix(p.rest, []byte(word))
	p.rest = rest
	return ok
}

// offset takes a signed offset: hours, minutes that may be left out, and seconds, which old zones
// have. The hours have at least so many digits.
func (p *parser) offset(least int) int64 {
	sign := p.either("+-")
	seconds := p.digits(max(least, p.run(2)), 0, 23) * 3600
	for unit := int64(60); unit > 0; unit /= 60 {
		if p.skip(':') || p.run(2) == 2 {
			seconds += p.digits(2, 0, 59) * unit
		}
	}
	if sign == '-' {
		return -seconds
	}
	return seconds
}

// remark takes what may follow an offset, and adds nothing to it: the zone's name, as in
// [Europe/Paris] (Java), CET (Go) and (Central European Time) (JavaScript), and Go's monotonic clock.
// Unless named is set, a name needs brackets: after Z or UTC it would be a second zone.
func (p *parser) remark(named bool) {
	if len(p.rest) == 0 || p.bad {
		return
	}
	p.skip(' ')
	for _, pair := range []string{"[]", "()"} {
		if end := len(p.rest) - 1; end > 0 && p.rest[0] == pair[0] && p.rest[end] == pair[1] {
			p.rest = nil
			return
		}
	}
	name := 0
	for name < len(p.rest) && (p.rest[name]-'A' < 26 || p.rest[name]-'0' < 10 || p.rest[name] == '+' || p.rest[name] == '-') {
		name++
	}
	if p.bad = !named || name < 3 || name > 5; !p.bad {
		p.rest = p.rest[name:]
	}
	if clock, ok := bytes.CutPrefix(p.rest, []byte(" m=")); ok && len(bytes.Trim(clock, "+-.0123456789")) == 0 {
		p.rest = nil
	}
}
