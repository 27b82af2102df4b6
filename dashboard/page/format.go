package page

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

// This file writes numbers and times as the page shows them.

// tick writes a mark of the axis with as many digits as its unit needs.
func tick(v, unit float64) string {
	switch {
	case unit >= 1e12 || unit < 1e-6 || math.Abs(v) > 1e15:
		return strconv.FormatFloat(v, 'g', 3, 64)
	case unit >= 1e9:
		return fixed(v/1e9, 0) + "\u202fG"
	case unit >= 1e6:
		return fixed(v/1e6, 0) + "\u202fM"
	case unit >= 1e3:
		return fixed(v/1e3, 0) + "\u202fk"
	}
	return fixed(v, int(max(0, math.Ceil(-math.Log10(unit)-1e-9))))
}

// null is shown for a result without a value. The script live.js compares with it too.
const null = "null"

// value writes a value with as many digits as can be seen: a hundredth of the axis' unit. A value with a fraction has
// at least two decimals, because it may be an amount with cents.
func value(x, unit float64) string {
	places := int(max(0, math.Ceil(-math.Log10(unit/100)-1e-9)))
	if x != math.Trunc(x) {
		places = max(places, 2)
	}
	switch {
	case math.IsNaN(x):
		return null
	case places > 9 || math.Abs(x) > 1e15 || math.IsInf(x, 0):
		return strconv.FormatFloat(x, 'g', 4, 64)
	}
	return fixed(x, places)
}

// fixed writes a number with a minus as wide as a digit. One that rounds to 0 has none.
func fixed(x float64, places int) string {
	text := strconv.FormatFloat(math.Abs(x), 'f', places, 64)
	whole, rest, _ := strings.Cut(text, ".")
	if n, err := strconv.ParseInt(whole, 10, 64); err == nil && n > 9999 {
		text = strings.TrimSuffix(words.Number(n)+"."+rest, ".")
	}
	if x < 0 && strings.Trim(text, "0.") != "" {
		return "\u2212" + text
	}
	return text
}

func number(x float64) string { return strconv.FormatFloat(math.Round(x*100)/100, 'f', -1, 64) }

func percent(x float64) string { return strconv.FormatFloat(x*100, 'f', 2, 64) + "%" }

// clock writes a time of the day, with the date if that is not today.
func clock(t, now time.Time) string {
	t = t.UTC()
	switch age := now.Sub(t); {
	case age > 180*24*time.Hour || age < -180*24*time.Hour:
		return t.Format("2006-01-02 15:04:05")
	case t.YearDay() != now.UTC().YearDay():
		return t.Format("2 Jan 15:04:05")
	}
	return t.Format("15:04:05")
}

// inZoneOf returns a time in the zone in which windows are shown: their own, or UTC.
func inZoneOf(w spec.Window, t time.Time) time.Time { return t.In(cmp.Or(w.Timezone, time.UTC)) }

// zoneName returns the name of a time's zone, or "" for UTC, which the head of the page names.
func zoneName(t time.Time) string {
	if name := t.Location().String(); name != "UTC" {
		return name
	}
	return ""
}

// span writes from when to when a window is, in the zone of now, and with the date if that is not today.
func span(from, to int64, now time.Time) string {
	return strings.TrimSpace(bounds(from, to, now) + " " + zoneName(now))
}

func bounds(from, to int64, now time.Time) string {
	a, b := time.Unix(0, from).In(now.Location()), time.Unix(0, to).In(now.Location())
	form := "15:04:05"
	switch {
	case from%1e9 != 0 || to%1e9 != 0:
		form = "15:04:05.000"
	case from%60e9 == 0 && to%60e9 == 0:
		form = "15:04"
	}
	date := func(t time.Time) string {
		return strings.TrimSuffix(t.Format("2 Jan 2006"), now.Format(" 2006")) + ", "
	}
	if to-from >= int64(23*time.Hour) { // a day, or more
		return date(a) + a.Format(form) + " to " + date(b) + b.Format(form)
	}
	text := a.Format(form) + " to " + b.Format(form)
	if a.Format(time.DateOnly) != now.Format(time.DateOnly) {
		text = date(a) + text
	}
	return text
}
