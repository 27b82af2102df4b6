package timestring

import "fmt"

// This file reads Java's LocalDate and LocalDateTime as Jackson writes them by default: [2026,12,25,9,0].
// Seconds and nanoseconds follow unless they are 0.

// IsArray reports whether b is a list in brackets that begins with a year.
func IsArray(b []byte) bool {
	if len(b) < 2 || b[0] != '[' || b[len(b)-1] != ']' {
		return false
	}
	p := parser{rest: trimSpaces(b[1:])}
	p.digits(4, 0, 9999)
	return !p.bad && p.comma()
}

// comma takes a comma and the spaces around it, if one is next.
func (p *parser) comma() bool {
	p.rest = trimSpaces(p.rest)
	found := p.skip(',')
	p.rest = trimSpaces(p.rest)
	return found
}

// parseArray reads year, month and day, and then up to four of hour, minute, second and nanosecond.
func parseArray(b []byte) (int64, error) {
	p := parser{rest: trimSpaces(b[1 : len(b)-1])}
	least, most := [...]int64{0, 1, 1, 0, 0, 0, 0}, [...]int64{9999, 12, 31, 23, 59, 59, second - 1}
	var parts [len(most)]int64
	n := 0
	for more := true; more && n < len(parts); more, n = n+1 < len(parts) && p.comma(), n+1 {
		parts[n] = p.digits(max(1, p.run(9)), least[n], most[n])
	}
	p.bad, p.nanos = p.bad || n < 3, parts[6]
	days := p.day(parts[0], parts[1], parts[2])
	if p.bad || len(p.rest) > 0 {
		return 0, fmt.Errorf("%.40q is not a time; expected [year, month, day], optionally followed by hour, minute, "+
			"second and nanosecond", b)
	}
	return p.end(b, days*86400+parts[3]*3600+parts[4]*60+parts[5])
}
