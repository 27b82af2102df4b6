package stream

import "math"

// This file computes with the durations of a spec, in ns. Each of them may be up to 292 years, which is all that an int64
// holds, and people write such durations to mean "for ever". So a result that does not fit stays at the limit.

// Plus returns the sum of a time or a duration and some durations, but at most the largest int64.
func Plus(t int64, durations ...int64) int64 {
	for _, d := range durations {
		if d > 0 && t > math.MaxInt64-d {
			return math.MaxInt64
		}
		t += d
	}
	return t
}

// Minus returns the time that is a duration before t, or None if there is no such time. The duration must not be negative.
func Minus(t, duration int64) int64 { return max(t, None+duration) - duration }

// Times returns n times a duration, but at most the largest int64. n must be positive.
func Times(n, duration int64) int64 {
	if duration > math.MaxInt64/n {
		return math.MaxInt64
	}
	return n * duration
}
