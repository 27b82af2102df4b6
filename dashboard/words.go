package dashboard

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file writes numbers and spans for people. A narrow space that does not break stands between
// a number and its unit.

const thin = "\u202f"

// Short writes a number that changes while it is read: 9,871; 98.7 k; 4.56 M.
func Short(x float64) string {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return "?"
	case x < 0:
		return "\u2212" + Short(-x)
	case x < 9999.5:
		return words.Number(int64(math.Round(x)))
	}
	unit := -1
	for x >= 999.5 && unit < 3 {
		x, unit = x/1000, unit+1
	}
	places := 2
	for bound := 9.995; places > 0 && x >= bound; bound *= 10 {
		places--
	}
	return strconv.FormatFloat(x, 'f', places, 64) + thin + string("kMGT"[unit])
}

// Span writes how long something takes, in two units at most: 0.4 s; 3 min 10 s; 2 h 13 min.
func Span(d time.Duration) string {
	if d < 9950*time.Millisecond {
		return strings.TrimSuffix(strconv.FormatFloat(max(d, 0).Seconds(), 'f', 1, 64), ".0") + thin + "s"
	}
	return Seconds(d)
}

// Seconds is Span without tenths, for what is counted down.
func Seconds(d time.Duration) string {
	s := int64(max(d, 0).Round(time.Second) / time.Second)
	switch {
	case s < 60:
		return twoUnits(s, "s", 0, "")
	case s < 600:
		return twoUnits(s/60, "min", s%60, "s")
	case s < 3600:
		return twoUnits(s/60, "min", 0, "")
	case s < 86400:
		return twoUnits(s/3600, "h", s%3600/60, "min")
	}
	return twoUnits(s/86400, "d", s%86400/3600, "h")
}

func twoUnits(a int64, unit string, b int64, smaller string) string {
	s := strconv.FormatInt(a, 10) + thin + unit
	if b > 0 {
		s += " " + strconv.FormatInt(b, 10) + thin + smaller
	}
	return s
}
