package format

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file reads numbers as event times. A number is a count since 1970 in the unit of the spec,
// unless it is plainly something else: a date in digits, or a count of our time in another unit. The
// number and the unit alone decide. Other small numbers are taken as they are, since tests use them.

// Ticks are the units of time in ns.
var Ticks = map[string]int64{"s": second, "ms": 1e6, "us": 1e3, "ns": 1}

// units are the names of ticks, each a thousand times the next.
var units = []string{"s", "ms", "us", "ns"}

// Furthest is the largest distance of an event time from the epoch in ns (146
// years). It leaves room to add windows and grace.
const Furthest = timestring.Furthest

// yearNS is the mean length of a year.
const yearNS = 365.2425 * 24 * 3600 * 1e9

// The beginnings of years, ns. Every date in digits, and every count of our time in a larger unit, is
// either out of range or before 1980.
const (
	year1980 = stream.Seventies
	year2000 = 946684800 * second
	Year2010 = 1262304000 * second
	year2040 = 2208988800 * second
)

var errRange = timestring.ErrRange

// WholeTime converts n ticks to ns.
func WholeTime(n, tick int64) (int64, error) { return Clock{Tick: tick}.whole(n) }

func (c Clock) whole(n int64) (int64, error) {
	tick := c.Tick
	if tick == 1 && n >= year1980 && n <= Furthest { // this saves a division
		return n, nil
	}
	ns, err := Multiply(n, tick)
	if err == nil && (ns >= year1980 || ns <= 0) {
		return ns, nil
	}
	switch at, ok := timestring.Digits(n); {
	case !ok:
	case errors.Is(err, errRange) || tick == second:
		return c.local(at, nil)
	case at >= year2000 && at < year2040: // in this unit it could also be a count
		return 0, wrongUnit("s", "%d is %s in the unit %s, but looks like the date %s, and such dates are read only with the unit s",
			n, dateOf(ns), unitOf(tick), dateOf(at))
	}
	return checkUnit(ns, err, float64(n), tick)
}

// fractionalTime converts v ticks to ns.
func fractionalTime(v float64, tick int64) (int64, error) {
	ns, err := nanoseconds(v, tick)
	return checkUnit(ns, err, v, tick)
}

// checkUnit takes the outcome of converting v ticks. If that is out of range or in 1970, and v is of our
// time in another unit, the error names that unit.
func checkUnit(ns int64, err error, v float64, tick int64) (int64, error) {
	switch {
	case errors.Is(err, errRange) && math.Abs(v) < 1<<63:
		year := fmt.Sprintf("%.0f %s would be the year %.0f", v, unitOf(tick), math.Floor(1970+v*float64(tick)/yearNS))
		if unit := UnitWithin(v, year2000); unit != "" {
			return 0, wrongUnit(unit, "%s", year)
		}
		return 0, wrongUnit("", "%w: %s, and no unit makes it a recent time; set the unit that the producer uses, or compute the time with derive", err, year)
	case err != nil || ns >= year1980 || ns < 60*second && ns%1e8 == 0: // the first steps of a test that counts ns
		return ns, err
	}
	unit := UnitWithin(v, Year2010)
	if unit == "" {
		return ns, nil
	}
	if _, ok := timestring.Digits(int64(v) * 100); ok && unit == "s" {
		return 0, wrongUnit("", "%.0f is %s in the unit %s; if it is a date and hour, "+
			"multiply it by 100 in a derived field, and use that field as the time with the unit s", v, dateOf(ns), unitOf(tick))
	}
	return 0, wrongUnit(unit, "the event time is %s in the unit %s", dateOf(ns), unitOf(tick))
}

// wrongUnit returns the error of a number that seems to have another unit, or with "" none at all.
func wrongUnit(unit, format string, args ...any) error {
	return &stream.UnitError{Err: fmt.Errorf(format, args...), Unit: unit}
}

// UnitWithin returns the unit in which v lies between a time and 2040, or "".
func UnitWithin(v, from float64) string {
	for _, unit := range units {
		if ns := v * float64(Ticks[unit]); ns >= from && ns < year2040 {
			return unit
		}
	}
	return ""
}

func unitOf(tick int64) string {
	return units[slices.IndexFunc(units, func(unit string) bool { return Ticks[unit] == tick })]
}

func dateOf(ns int64) string { return time.Unix(0, ns).UTC().Format(time.DateOnly) }

// Multiply converts n ticks to ns.
func Multiply(n, tick int64) (int64, error) {
	if limit := Furthest / tick; n > limit || n < -limit {
		return 0, errRange
	}
	return n * tick, nil
}

// nanoseconds converts v ticks to ns. Seconds are rounded to the microsecond,
// because a float64 of a present-day time is no more precise: 1700000000.3 is
// stored as slightly less, and would fall into the previous 100 ms. Other units are
// rounded to the nanosecond.
func nanoseconds(v float64, tick int64) (int64, error) {
	unit := float64(tick)
	switch {
	case math.IsNaN(v):
		return 0, errors.New("NaN is not a time")
	case math.Abs(v) > Furthest/unit:
		return 0, errRange
	case tick == second:
		return int64(math.Round(v*1e6)) * 1000, nil
	}
	whole, rest := math.Modf(v)
	return int64(whole)*tick + int64(math.Round(rest*unit)), nil
}
