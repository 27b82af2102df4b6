package timestring

import (
	"bytes"
	"strings"
)

// This file reads a time with a Layout.

// Parse reads a time as ns since the epoch. The layout has to match all of b, apart from white space around it. A time
// without an offset is in UTC. One without a year gets the year that brings it nearest to near, as in [Yearless.Near].
func (l *Layout) Parse(b []byte, near int64) (ns int64, ok bool) {
	p := parser{rest: trimSpaces(b)}
	var parts [partCount]int64
	for i := 0; i < len(l.items) && !p.bad; i++ {
		parts[l.items[i].part] = l.read(&p, &l.items[i])
	}

	clock := parts[partHour]*3600 + parts[partMinute]*60
	if l.has[partHalf] {
		clock = p.half(clock, parts[partHalf] == 2)
	}
	clock += parts[partSecond] - parts[partOffset]
	isFalseLeapSecond := parts[partSecond] == 60 && parts[partMinute]%15 < 14 // Offsets are whole quarters of an hour.
	if p.bad || len(p.rest) > 0 || isFalseLeapSecond {
		return 0, false
	}

	p.nanos = parts[partFraction]
	var seconds int64
	switch year := parts[partYear]; {
	case l.has[partUnix]:
		seconds = parts[partUnix]
	case !l.has[partYear]:
		return Yearless{month: parts[partMonth], day: parts[partDay], clock: clock*second + p.nanos}.Near(near)
	case l.has[partDayOfYear]:
		p.bad = parts[partDayOfYear] > 365+leap(year)
		seconds = (daysBefore(year)+parts[partDayOfYear]-1)*86400 + clock
	default:
		seconds = p.day(year, parts[partMonth], parts[partDay])*86400 + clock
	}
	ns, err := p.end(nil, seconds)
	return ns, err == nil
}

// read takes the text of one item, and returns its value. A fraction is in ns, and an offset in seconds.
func (l *Layout) read(p *parser, it *item) int64 {
	switch {
	case it.part == partNone:
		p.literal(it.literal)
		return 0
	case it.names != nil:
		return p.name(it.names)
	case it.part == partFraction:
		count := max(1, p.run(it.width))
		return p.digits(count, 0, second-1) * digitNanos[count-1]
	case it.part == partOffset:
		return p.innerOffset()
	case it.part == partZoneName:
		p.zoneName(l.has[partOffset])
		return 0
	case it.part == partYear && it.width == 2:
		const first = 1969 // POSIX puts the years of two digits between 1969 and 2068.
		return first + (2000+p.digits(it.width, it.from, it.to)-first)%100
	case it.part == partYear, it.isPacked:
		return p.digits(it.width, it.from, it.to)
	}
	p.skip(' ') // Some programs pad with a space.
	return p.digits(max(1, p.run(it.width)), it.from, it.to)
}

// literal takes c, or for a space one or more spaces and tabs.
func (p *parser) literal(c byte) {
	before := len(p.rest)
	if c == ' ' {
		p.rest = bytes.TrimLeftFunc(p.rest, isBlank)
	} else {
		p.skip(c)
	}
	p.bad = p.bad || len(p.rest) == before
}

// name takes one of some names, or its first three letters, in either case. It returns 1 for the first name.
func (p *parser) name(names []string) int64 {
	for i, full := range names {
		for _, name := range [...]string{full, full[:min(3, len(full))]} {
			if len(p.rest) >= len(name) && strings.EqualFold(string(p.rest[:len(name)]), name) {
				p.rest = p.rest[len(name):]
				return int64(i) + 1
			}
		}
	}
	p.bad = true
	return 1
}

// innerOffset takes Z or an offset, and returns seconds. A colon that no digit follows is left for the layout.
func (p *parser) innerOffset() int64 {
	if p.skip('Z') {
		return 0
	}
	sign := p.either("+-")
	seconds := p.digits(2, 0, 23) * 3600
	hasColon := len(p.rest) > 1 && p.rest[0] == ':' && p.rest[1]-'0' < 10
	if hasColon || p.run(2) == 2 {
		p.skip(':')
		seconds += p.digits(2, 0, 59) * 60
	}
	if sign == '-' {
		return -seconds
	}
	return seconds
}

// zoneName takes the abbreviation of a zone. Unless the time also has an offset, it must mean UTC, because others such
// as CST and IST stand for several zones.
func (p *parser) zoneName(hasOffset bool) {
	end := 0
	for end < len(p.rest) && p.rest[end]|0x20-'a' < 26 {
		end++
	}
	if end == 0 && hasOffset { // A zone without an abbreviation has a name such as -03.
		p.innerOffset()
		return
	}
	name := p.rest[:end]
	p.rest = p.rest[end:]
	isUTC := string(name) == "UTC" || string(name) == "GMT" || string(name) == "Z"
	p.bad = p.bad || !isUTC && !hasOffset
}
