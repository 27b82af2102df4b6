package textparts

import "math"

// Duration returns the seconds of a text such as 12ms, -1.5h or "1 min 2 s", or NaN. Every number needs a unit. That
// includes 0, or else a field of bare numbers would seem to hold nothing but zeros.
func Duration(s []byte) float64 {
	s = skipSpaces(s)
	isNegative := startsWith(s, '-')
	if isNegative || startsWith(s, '+') {
		s = s[1:]
	}
	// Whole nanoseconds add up exactly for 104 days, so that only the last division rounds, and 0.1ms equals 0.0001.
	total, s := cutAmount(s)
	for len(s) > 0 {
		ns, rest := cutAmount(s)
		total += ns
		s = rest
	}
	if math.IsInf(total, 0) {
		return math.NaN()
	}
	if isNegative && total > 0 {
		total = -total
	}
	return total / 1e9
}

// cutAmount reads a number and its unit. If s does not begin with them, it returns NaN and no rest.
func cutAmount(s []byte) (ns float64, rest []byte) {
	var fraction []byte
	whole, s := cutDigits(s)
	if startsWith(s, '.') {
		fraction, s = cutDigits(s[1:])
	}
	s = skipSpaces(s)
	end := 0
	for end < len(s) && s[end] > '9' {
		end++
	}
	unit := nanosecondsIn(s[:end])
	if unit == 0 || len(whole)+len(fraction) == 0 {
		return math.NaN(), nil
	}
	// The conversions forbid fused multiplication, with which processors would differ in the last bit.
	for _, digit := range whole {
		ns = float64(ns*10) + float64(unit*float64(digit-'0'))
	}
	for _, digit := range fraction {
		unit /= 10
		ns += float64(unit * float64(digit-'0'))
	}
	return ns, skipSpaces(s[end:])
}

// nanosecondsIn returns the length of a unit, or 0 if it is unknown.
func nanosecondsIn(unit []byte) float64 {
	switch string(unit) {
	case "ns":
		return 1
	case "us", "\u00b5s", "\u03bcs": // The micro sign and the Greek letter mu look alike.
		return 1e3
	case "ms", "msec", "millisecond", "milliseconds":
		return 1e6
	case "s", "sec", "secs", "second", "seconds":
		return 1e9
	case "m", "min", "mins", "minute", "minutes":
		return 60e9
	case "h", "hour", "hours":
		return 3600e9
	case "d", "day", "days":
		return 86400e9
	}
	return 0
}
