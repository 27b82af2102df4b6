package scan

import "math"

// ReadDigits reads a string that has only digits, at most 19. ok is false for any other, and if an int64
// cannot hold the number.
func ReadDigits(b []byte) (n int64, ok bool) {
	digits, end := fraction(b, 0, 0)
	return int64(digits), end == len(b) && end > 0 && end <= 19 && digits <= math.MaxInt64
}

// ReadPlain sets v to the number that begins at b[at], for formats that write numbers as JSON does. It
// returns where the number ends, or 0 unless that has at most 19 digits and no exponent.
func (v *Value) ReadPlain(b []byte, at int) (end int) {
	switch {
	case at >= len(b):
		return 0
	case hasVectors && at >= vectorSize:
		return readPlainVector(v, b, at)
	}
	return readPlain(v, b, at)
}

// readPlain is ReadPlain for an index of b. If v is nil, it only finds the end.
func readPlain(v *Value, b []byte, at int) (end int) {
	digits, places, end := plain(b, at)
	if end == 0 || v != nil && !v.set(digits, places, b[at] == '-') {
		return 0
	}
	return end
}
