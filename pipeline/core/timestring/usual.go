package timestring

// This file is the fast path for the spelling that nearly all records use. Its parts are at fixed places, so it takes a
// fraction of the time of the general parser, and needs no memory of earlier records.

// ParseUsual is ParseLocal for times from 1970 to 2099 that are written like 2006-01-02T15:04:05.999+01:00. The T may
// be a space, the offset may be Z, and both the fraction and the offset may be left out. For any other text, and for
// leap seconds and 24:00, ok is false, which does not mean that the text is invalid.
func ParseUsual(b []byte) (ns int64, local, ok bool) {
	const length = len("2006-01-02T15:04:05")
	if len(b) < length || b[4] != '-' || b[7] != '-' || b[10] != 'T' && b[10] != ' ' || b[13] != ':' || b[16] != ':' {
		return 0, false, false
	}
	year := 100*twoDigits(b[0], b[1]) + twoDigits(b[2], b[3])
	days, ok := usualDate(year, twoDigits(b[5], b[6]), twoDigits(b[8], b[9]))
	hour := twoDigits(b[11], b[12])
	minute := twoDigits(b[14], b[15])
	seconds := twoDigits(b[17], b[18])
	if !ok || hour > 23 || minute > 59 || seconds > 59 {
		return 0, false, false
	}
	nanos, zone := usualFraction(b[length:])
	ns = (days*86400+hour*3600+minute*60+seconds)*second + nanos
	if len(zone) == 0 {
		return ns, true, true
	}
	offset, ok := usualOffset(zone)
	return ns - offset*second, false, ok
}

// twoDigits returns the number that two digits make. For other bytes, it returns one that is too large for any part of
// a time.
func twoDigits(tens, ones byte) int64 {
	if tens-'0' > 9 || ones-'0' > 9 {
		return 9999
	}
	return int64(tens-'0')*10 + int64(ones-'0')
}

const firstUsualYear = 1970

// monthStarts has the days from the epoch to the start of each month from January 1970 to January 2100.
var monthStarts = func() (starts [(2100-firstUsualYear)*12 + 1]int32) {
	for i := range int64(len(starts) - 1) {
		starts[i+1] = starts[i] + int32(monthDays(firstUsualYear+i/12, 1+i%12))
	}
	return starts
}()

// usualDate returns the days from the epoch to a date, if that date exists and monthStarts covers it.
func usualDate(year, month, day int64) (days int64, ok bool) {
	i := (year-firstUsualYear)*12 + month - 1
	if month < 1 || month > 12 || i < 0 || i >= int64(len(monthStarts)-1) {
		return 0, false
	}
	days = int64(monthStarts[i]) + day - 1
	return days, day >= 1 && days < int64(monthStarts[i+1])
}

// digitNanos is what each digit of a fraction of a second is worth, in ns.
var digitNanos = [...]int64{1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// usualFraction reads a point and up to nine digits, if b begins with them, and returns what follows.
func usualFraction(b []byte) (nanos int64, rest []byte) {
	if len(b) < 2 || b[0] != '.' || b[1]-'0' > 9 {
		return 0, b
	}
	i := 1
	for ; i < len(b) && i <= len(digitNanos) && b[i]-'0' <= 9; i++ {
		nanos += int64(b[i]-'0') * digitNanos[i-1]
	}
	return nanos, b[i:]
}

// usualOffset reads a text that is Z or an offset such as +01:00.
func usualOffset(b []byte) (seconds int64, ok bool) {
	if len(b) != len("+01:00") || b[0] != '+' && b[0] != '-' || b[3] != ':' {
		return 0, string(b) == "Z"
	}
	hours := twoDigits(b[1], b[2])
	minutes := twoDigits(b[4], b[5])
	seconds = hours*3600 + minutes*60
	if b[0] == '-' {
		seconds = -seconds
	}
	return seconds, hours <= 23 && minutes <= 59
}
