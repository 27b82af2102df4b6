package timestring

import "bytes"

// This file reads the spellings of logs and databases in which a date has no spaces.

// unwrap removes the brackets that logs put around a time.
func unwrap(b []byte) []byte {
	if end := len(b) - 1; end > 0 && b[0] == '[' && b[end] == ']' {
		return b[1:end]
	}
	return b
}

// joinedDate reads a word such as 24/Dec/2026:18:00:00 (nginx, Apache), 24-DEC-2026 (Oracle, BIND) or
// 2026-Dec-24 (Boost). It returns what follows the date, and reports whether the word begins with one.
// The year needs four digits: 24-DEC-26 could also begin with its year.
func (d *datedWords) joinedDate(word []byte) (rest []byte, ok bool) {
	p := parser{rest: word}
	day, year := int64(unread), int64(unread)
	if p.run(4) == 4 {
		year = p.digits(4, 0, 9999)
	} else {
		day = p.short(1, 31)
	}
	separator := p.either("/-")
	end := bytes.IndexByte(p.rest, separator)
	if p.bad || end < 0 {
		return nil, false
	}
	month := indexName(months, string(p.rest[:end]))
	if p.rest = p.rest[end+1:]; year == unread {
		year = p.digits(4, 0, 9999)
	} else {
		day = p.short(1, 31)
	}
	if p.bad || month < 0 || len(p.rest) > 0 && !p.skip(':') {
		return nil, false
	}
	d.set(&d.day, day)
	d.set(&d.month, int64(month)+1)
	d.set(&d.year, year)
	return p.rest, true
}

// dottedClock takes a time of day as Oracle writes it, 06.00.00.000000, and returns seconds.
func (p *parser) dottedClock() int64 {
	seconds := p.digits(2, 0, 23) * 3600
	p.either(".")
	seconds += p.digits(2, 0, 59) * 60
	p.either(".")
	seconds += p.digits(2, 0, 59)
	p.fraction()
	return seconds
}

// namesMonth reports whether the name of a month follows a year and its separator. A week is W and digits.
func namesMonth(b []byte) bool { return len(b) > 6 && b[5]|0x20-'a' < 26 && b[6]|0x20-'a' < 26 }
