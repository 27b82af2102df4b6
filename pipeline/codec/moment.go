package codec

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/internal/timestring"
)

// ticks are the units of time in ns.
var ticks = map[string]int64{"s": second, "ms": 1e6, "us": 1e3, "ns": 1}

// furthest is the largest distance of an event time from the epoch in ns (146
// years). It leaves room to add windows and grace.
const furthest = timestring.Furthest

// yearNS is the mean length of a year.
const yearNS = 365.2425 * 24 * 3600 * 1e9

var errRange = timestring.ErrRange

// explainRange names the unit that a time seems to have, if the time is out of
// range in the unit that the spec gives.
func explainRange(err error, v float64, tick int64) error {
	if !errors.Is(err, errRange) {
		return err
	}
	units := []string{"s", "ms", "us", "ns"}
	given := slices.IndexFunc(units, func(unit string) bool { return ticks[unit] == tick })
	for _, unit := range units[given+1:] {
		if math.Abs(v) <= furthest/float64(ticks[unit]) {
			return fmt.Errorf("%.0f %s would be the year %.0f: %s", v, units[given], math.Floor(1970+v*float64(tick)/yearNS), stream.AskUnit(unit))
		}
	}
	return err
}

// wholeTime converts n ticks to ns. A number that is out of range may be a date written in digits.
func wholeTime(n, tick int64) (int64, error) {
	ns, err := multiply(n, tick)
	if err == nil {
		return ns, nil
	}
	if at, ok := timestring.Compact(n); ok {
		return at, nil
	}
	return 0, explainRange(err, float64(n), tick)
}

// multiply converts n ticks to ns.
func multiply(n, tick int64) (int64, error) {
	if limit := furthest / tick; n > limit || n < -limit {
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
	case math.Abs(v) > furthest/unit:
		return 0, errRange
	case tick == second:
		return int64(math.Round(v*1e6)) * 1000, nil
	}
	whole, rest := math.Modf(v)
	return int64(whole)*tick + int64(math.Round(rest*unit)), nil
}

// TimeOfNumber returns the event time that a number in a unit (s, ms, us or ns) stands for, in ns.
func TimeOfNumber(v float64, unit string) (int64, error) {
	tick := ticks[unit]
	if math.IsNaN(v) {
		return 0, errNoTime
	}
	ns, err := nanoseconds(v, tick)
	return ns, explainRange(err, v, tick)
}

// TimeOfText returns the event time that a text stands for, in ns; nil has none.
func TimeOfText(text []byte) (int64, error) {
	if text == nil {
		return 0, errNoTime
	}
	return timestring.Parse(text)
}
