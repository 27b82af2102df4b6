package timestring

import "math"

// Seconds converts n ticks, of which a second has per, to seconds. It also returns what these lose
// as a float64, so that the difference of two times is as exact as their ticks.
func Seconds(n, per int64) (seconds, rest float64) {
	seconds = float64(n/per) + float64(n%per)/float64(per)
	return seconds, Rest(seconds, n, per)
}

// Rest returns n / per - seconds, where seconds is near n / per.
func Rest(seconds float64, n, per int64) float64 {
	return math.FMA(float64(n/per)-seconds, float64(per), float64(n%per)) / float64(per)
}
