package format

import (
	"math"
	"math/bits"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const second = 1_000_000_000 // ns

// Seconds converts ns to seconds, rounded once to the nearest double.
func Seconds(ns int64) float64 { return fraction(ns, second) }

// fraction returns n/d, rounded once to the nearest double. d must be from 1 to
// 2^32.
func fraction(n int64, d uint64) float64 {
	if -1<<53 <= n && n <= 1<<53 {
		return float64(n) / float64(d) // both exact
	}
	return signed(n < 0, ratio(magnitude(n), d))
}

// Dating says which time of its window a result has in its field time.
type Dating uint8

// These are the values of sink.time.
const (
	ByMiddle Dating = iota
	ByStart
	ByEnd
)

// DatingOf returns the Dating of an output.
func DatingOf(out stream.Output) Dating {
	switch {
	case out.TimeIsStart:
		return ByStart
	case out.TimeIsEnd:
		return ByEnd
	}
	return ByMiddle
}

// ResultTime returns the field time of a result whose window is [start, end), given in ns, in seconds.
func ResultTime(start, end int64, dating Dating) float64 {
	switch dating {
	case ByStart:
		return Seconds(start)
	case ByEnd:
		return Seconds(end)
	}
	return Midpoint(start, end)
}

// Midpoint returns the middle of [start, end), given in ns, in seconds. It is
// rounded once to the nearest double, even if the sum of the two needs more than 64
// bits.
func Midpoint(start, end int64) float64 {
	if (start < 0) != (end < 0) {
		sum := start + end
		return signed(sum < 0, ratio(magnitude(sum), 2*second))
	}
	return signed(start < 0, ratio(magnitude(start)+magnitude(end), 2*second))
}

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

func signed[T int64 | float64](negative bool, v T) T {
	if negative {
		return -v
	}
	return v
}

// ratio returns n/d, correctly rounded, for d from 4 to 2^32. The quotient has more
// than 60 bits, and its last bit is set if there is a remainder. So the conversion
// to float64 is the only rounding.
func ratio(n, d uint64) float64 {
	if n == 0 {
		return 0
	}
	shift := 62 + bits.Len64(d) - bits.Len64(n)
	var hi, lo uint64 // n << shift
	if shift < 64 {
		hi, lo = n>>(64-shift), n<<shift
	} else {
		hi = n << (shift - 64)
	}
	q, rest := bits.Div64(hi, lo, d)
	if rest != 0 {
		q |= 1
	}
	return math.Ldexp(float64(q), -shift)
}
