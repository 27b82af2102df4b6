// Package timestring parses times that are written as strings, and returns them as nanoseconds since the Unix epoch.
// The decoders use it for event times. It also converts between local times and instants (Zone). Parse lists the
// accepted forms, which include RFC 3339, most of ISO 8601, and what common languages print by default.
//
// The parser never guesses, so it rejects a string that could mean two different times. It runs for every record, and
// therefore allocates nothing for a valid time.
package timestring

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"
)

const second = 1_000_000_000 // ns

// Furthest is the largest distance of a time from the epoch in ns (146 years). It leaves room to add
// windows and grace.
const Furthest = 1 << 62

// ErrRange is the error for a time beyond [Furthest].
var ErrRange = errors.New("the time is out of range")

// Parse reads a time as ns since the epoch. It takes all of RFC 3339 and, of ISO 8601, every
// form with a whole date:
//
//	2006-01-02T15:04:05.999999999+01:00   20060102T150405Z   2006-002 15:04   2006-W01-1
//
// It also takes what Java, Python, Go and C# print beside these: a comma before the fraction, a space
// before the offset, the name of the zone after it, and dates with names of days and months
// (words.go), and Jackson's arrays. A time without an offset is in UTC. A fraction is cut off after nine digits.
func Parse(b []byte) (int64, error) {
	ns, _, err := ParseLocal(b)
	return ns, err
}

// ParseLocal is Parse that also reports whether the time is a local one: it has no offset.
func ParseLocal(b []byte) (ns int64, local bool, err error) {
	if ns, local, ok := ParseUsual(b); ok {
		return ns, local, nil
	}
	return parseAny(b)
}

// parseAny is ParseLocal without the fast path.
func parseAny(b []byte) (ns int64, local bool, err error) {
	trimmed := trimSpaces(b)
	if IsArray(trimmed) {
		ns, err = parseArray(trimmed)
		return ns, true, err
	}
	p := parser{rest: unwrap(trimmed)}
	if t := p.rest; len(t) > 2 && (t[0]-'0' > 9 || t[1]-'0' > 9 || t[2]-'0' > 9 || namesMonth(t)) { // neither a year nor basic digits
		return parseWords(b, t)
	}
	at := p.date() * 86400
	switch {
	case len(p.rest) == 0:
	case p.skip(' '):
		at += p.looseClock() - p.zone()
	case p.rest[0] == '+' || p.rest[0] == 'Z': // after a hyphen, 05:00 could also be a time of day
		at -= p.zone()
	default:
		p.either("Tt")
		at += p.clock() - p.zone()
	}
	ns, err = p.end(b, at)
	return ns, !p.zoned, err
}

// ParseOrClock is Parse that also takes a time of day, such as 15:04:05.25 or 3:04 PM, as ns since
// midnight.
func ParseOrClock(b []byte) (int64, error) {
	p := parser{rest: trimSpaces(b)}
	if bytes.IndexByte(p.rest[:min(len(p.rest), 3)], ':') < 0 {
		return Parse(b)
	}
	return p.end(b, p.looseClock())
}

// end returns the time that was read, if nothing is left of the text.
func (p *parser) end(text []byte, seconds int64) (int64, error) {
	switch {
	case p.unclear:
		return 0, errZone(text)
	case p.bad || len(p.rest) > 0:
		return 0, fmt.Errorf("%.40q is not a valid ISO 8601 time", text)
	}
	if limit := int64(Furthest / second); seconds > limit || seconds < -limit || seconds*second > Furthest-p.nanos {
		return 0, ErrRange
	}
	return seconds*second + p.nanos, nil
}

func errZone(text []byte) error {
	return fmt.Errorf("%.40q gives its time zone only by name, which can be ambiguous. Use an offset such as +01:00",
		text)
}

// trimSpaces removes the spaces around a text.
func trimSpaces(b []byte) []byte {
	if len(b) > 0 && (mayBeSpace(b[0]) || mayBeSpace(b[len(b)-1])) {
		return bytes.TrimSpace(b)
	}
	return b
}

func mayBeSpace(c byte) bool { return c <= ' ' || c >= utf8.RuneSelf }
