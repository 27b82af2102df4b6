package timestring

import "strconv"

// Digits reads a whole number as a date and time in UTC: 20060102, 200601021504, 20060102150405, or
// with milliseconds 20060102150405999. Ten digits are not read as a date and hour, since they are also
// the seconds of the 2030s.
func Digits(n int64) (ns int64, ok bool) {
	var digits [20]byte
	p := parser{rest: strconv.AppendInt(digits[:0], n, 10)}
	switch length := len(p.rest); {
	case length == 14 || length == 17:
	case length != 8 && length != 12, string(p.rest[:2]) != "19" && string(p.rest[:2]) != "20":
		return 0, false
	}
	at := p.date() * 86400
	if len(p.rest) > 0 {
		at += p.clock()
	}
	if len(p.rest) > 0 {
		p.nanos = p.digits(3, 0, 999) * 1e6
	}
	if p.bad {
		return 0, false
	}
	ns, err := p.end(nil, at)
	return ns, err == nil
}
