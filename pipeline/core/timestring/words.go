package timestring

import (
	"bytes"
	"fmt"
	"strings"
)

// This file reads times in forms that are not of ISO 8601.

// parseWords reads a date with the name of its month, and a time of day. Its parts have spaces
// between them, and can be in any order:
//
//	Mon, 02 Jan 2006 15:04:05 GMT      RFC 1123, as in emails, and by C#
//	Mon Jan  2 15:04:05 2006           C and Python
//	Mon Jan 02 15:04:05 UTC 2006       Java's Date
//	Jan 2, 2006, 3:04:05 PM            Java's DateFormat
//	02/Jan/2006:15:04:05 -0700         nginx and Apache (logs.go)
//	02-JAN-2006 03.04.05.000000 PM     Oracle
//
// It also reads /Date(1136214245000)/, as older serializers of C# write it. text is for the error.
func parseWords(text, b []byte) (ns int64, local bool, err error) {
	if ms, ok := bytes.CutPrefix(b, []byte("/Date(")); ok {
		ns, err = parseDate(text, ms)
		return ns, false, err
	}
	d := datedWords{day: unread, month: unread, year: unread, clock: unread, offset: unread}
	for word := range bytes.FieldsSeq(b) {
		if word[0] == '(' && d.offset != unread { // (Central European Time)
			break
		}
		word = bytes.TrimSuffix(word, []byte(","))
		if rest, ok := d.joinedDate(word); ok {
			word = rest
		}
		if len(word) > 0 {
			d.read(word)
		}
	}
	if d.year == unread && d.month != unread && d.clock != unread { // as in the syslog of RFC 3164
		return 0, false, fmt.Errorf("%.40q has no four-digit year. For a time as syslog writes it, define a field "+
			"under derive that has this string, and name that field in time, which then takes the year from the Kafka timestamp. "+
			"Otherwise change the producer to include the year, or remove the time setting to use that timestamp", text)
	}
	if d.clock == unread && d.offset == unread { // a date alone
		d.clock = 0
	}
	if d.day == unread || d.month == unread || d.year == unread || d.clock == unread {
		d.bad, d.unclear = true, false
	}
	if local = d.offset == unread; local {
		d.offset = 0
	}
	ns, err = d.end(text, d.parser.day(d.year, d.month, d.day)*86400+d.clock-d.offset)
	return ns, local, err
}

// unread marks a part that no word had yet. No offset is so far from UTC.
const unread = -1 << 40

// datedWords are the parts of a time that words give.
type datedWords struct {
	parser
	day, month, year, clock, offset int64
}

// read reads one word.
func (d *datedWords) read(word []byte) {
	p := parser{rest: word}
	digits := p.run(len(word))
	switch name := string(word); {
	case digits == len(word) && digits == 4:
		d.set(&d.year, p.digits(4, 0, 9999))
	case digits == len(word) && digits > 0:
		d.set(&d.day, p.short(1, 31))
	case digits == 2 && word[2] == '.':
		d.set(&d.clock, p.dottedClock())
	case digits > 0:
		d.set(&d.clock, p.looseClock())
	case indexName(months, name) >= 0:
		d.set(&d.month, int64(indexName(months, name))+1)
		return
	case indexName(days, name) >= 0 || name == "at":
		return
	case name == "AM" || name == "PM":
		d.clock = d.half(d.clock, name == "PM")
		return
	default:
		d.set(&d.offset, p.zone())
	}
	d.nanos += p.nanos
	d.unclear = d.unclear || p.unclear
	d.bad = d.bad || p.bad || len(p.rest) > 0 && !p.unclear
}

// set sets a part, which only one word may give.
func (d *datedWords) set(part *int64, v int64) {
	d.bad = d.bad || *part != unread
	*part = v
}

var (
	months = []string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
	days   = []string{"Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"}
)

// indexName finds a name, or its first three letters, in a list; -1: it is not there.
func indexName(list []string, name string) int {
	for i, full := range list {
		if strings.EqualFold(name, full) || strings.EqualFold(name, full[:3]) {
			return i
		}
	}
	return -1
}

// parseDate reads what follows /Date(: milliseconds since the epoch, and an offset that does not
// change them.
func parseDate(text, b []byte) (int64, error) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	p := parser{rest: b}
	n := p.run(15)
	ms := p.digits(n, 0, 1e15)
	if negative {
		ms = -ms
	}
	if len(p.rest) > 2 {
		p.offset(2)
	}
	p.bad = p.bad || n == 0 || !p.word(")/")
	ns, err := p.end(text, floor(ms, 1000))
	return ns + (ms-1000*floor(ms, 1000))*1e6, err
}
