// Package maxrate says what the max_rate of a counter allows, both to the aggregates and to the checks of their series.
package maxrate

// MostIn returns how much a counter can grow between two samples whose times are ns nanoseconds apart. Times are often
// rounded to whole seconds, so the samples may have been taken up to a second further apart.
func MostIn(ns uint64, maxRate float64) float64 { return float64(maxRate * (float64(ns)/1e9 + 1)) }
