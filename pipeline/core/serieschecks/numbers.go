package serieschecks

import (
	"math"
	"strconv"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file rounds what messages name, so that it reads as if a person had chosen it.

// number writes a value with nine digits, and whole numbers in full.
func number(v float64) string {
	if v == math.Trunc(v) && math.Abs(v) < 1e15 {
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return strconv.FormatFloat(v, 'g', 9, 64)
}

// mostDecimals stands for the decimals of a value that was not rounded.
const mostDecimals = 9

// decimals returns how many decimals a reading has, ignoring the errors of floating-point arithmetic.
func decimals(v float64) int {
	for n := range mostDecimals {
		if scaled := v * math.Pow10(n); math.Abs(scaled-math.Round(scaled)) <= 1e-14*math.Abs(scaled) {
			return n
		}
	}
	return mostDecimals
}

// lastDigit returns the value of the last decimal of two readings, which is 1 for whole numbers.
func lastDigit(a, b float64) float64 { return math.Pow10(-max(decimals(a), decimals(b))) }

// unitOf returns the largest unit of time that is at most ns, or a millisecond.
func unitOf(ns int64) int64 {
	for _, unit := range []int64{24 * hour, hour, 60 * second, second} {
		if unit <= ns {
			return unit
		}
	}
	return 1e6
}

// duration writes a time that is rounded up to its largest unit.
func duration(ns int64) string {
	unit := unitOf(ns)
	return words.Nanoseconds((ns + unit - 1) / unit * unit)
}

// about writes a time that is rounded to its largest unit.
func about(ns int64) string { return duration(max(ns-unitOf(ns)/2, unitOf(ns))) }
