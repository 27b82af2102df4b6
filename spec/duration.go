package spec

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
)

var inDays = regexp.MustCompile(`([0-9]+\.?[0-9]*|\.[0-9]+)d`)

// ParseDuration parses a duration as a spec writes it. It accepts what [time.ParseDuration] accepts, and the additional
// unit d for a day of 24 hours, as in "1d", "1d12h" or "0.5d".
func ParseDuration(s string) (time.Duration, error) {
	inHours := inDays.ReplaceAllStringFunc(s, func(days string) string {
		n, err := strconv.ParseFloat(days[:len(days)-1], 64)
		if err != nil {
			return days
		}
		return strconv.FormatFloat(n*24, 'f', -1, 64) + "h"
	})
	d, err := time.ParseDuration(inHours)
	if err != nil {
		return 0, fmt.Errorf("found %q, but expected a duration such as 500ms, 10s or 1d12h, up to 292 years%s", s, daysAdvice(s))
	}
	return d, nil
}

var inCalendarUnits = regexp.MustCompile(`^(-?)([1-9][0-9]{0,2})(w|mo|y)$`)

// asDays returns a length in weeks, months or years as the usual number of days, or "" for any other text.
func asDays(s string) string {
	found := inCalendarUnits.FindStringSubmatch(s)
	if found == nil {
		return ""
	}
	n, _ := strconv.Atoi(found[2]) // They are digits.
	days := map[string]int{"w": 7 * n, "mo": 365 * n / 12, "y": 365 * n}[found[3]]
	return fmt.Sprintf("%s%dd", found[1], days)
}

// daysAdvice says what to write for a length in weeks, months or years where only a fixed duration is allowed.
func daysAdvice(s string) string {
	if asDays(s) == "" {
		return ""
	}
	return ". Only window.size and rollups follow the calendar, so write a number of days, such as " + asDays(s)
}

// ParseStart parses the value of start. It accepts "earliest", "latest", a time in RFC 3339 such as
// "2026-01-31T12:00:00Z", or an age such as "-1h". A time may have a space in place of the T, and an offset without a
// colon. It is returned in UTC. It refuses a date or a local time, which only [Load] can read, because their meaning
// depends on the time zone of the pipeline's windows.
func ParseStart(s string) (Start, error) {
	switch kind := StartKind(s); kind {
	case StartEarliest, StartLatest:
		return Start{Kind: kind}, nil
	}
	if age, ok := strings.CutPrefix(s, "-"); ok {
		if d, err := ParseDuration(age); err == nil && d > 0 {
			return Start{Kind: StartAgo, Ago: d}, nil
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} {
		if t, err := time.Parse(layout, strings.Replace(s, " ", "T", 1)); err == nil {
			return Start{Kind: StartTime, Time: t.UTC()}, nil
		}
	}
	return Start{}, errors.New("found " + strconv.Quote(s) +
		", but expected earliest, latest, a time such as 2026-01-31T12:00:00Z, or an age such as -1h" + daysAdvice(s))
}

// parseStartIn is like ParseStart, but also reads a date or a local time in a zone.
func parseStartIn(zone *time.Location, s string) (Start, error) {
	if clock, ok := zones.ParseLocal(s); ok {
		return Start{Kind: StartTime, Time: zones.FirstShowing(clock, zone)}, nil
	}
	if start, err := ParseStart(s); err == nil {
		return start, nil
	}
	return Start{}, errors.New("found " + strconv.Quote(s) +
		", but expected earliest, latest, a date, a time such as 2026-01-31T12:00:00Z, or an age such as -1h")
}
