package flags

import (
	"errors"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
	"github.com/aggrun/aggrun/spec"
)

// Times lists what a When takes, for help and errors.
const Times = "a date such as 2026-01-31, today or yesterday, an age such as 1d, or a time such as 2026-01-31T12:00:00Z"

// When is the value of every flag that takes a point in time. It takes what start takes in a spec,
// ages without their sign, and the words now, today and yesterday. Days, and times without an offset,
// need a zone, which is known only after the specs are read.
type When struct {
	OnlyPast bool // no time to come makes sense, so +1h is an age too

	text  string
	start spec.Start // unless it is local

	local bool
	clock time.Time // what clocks of the zone show, as a time in UTC; zero: midnight, some days ago
	days  int
}

// Set implements pflag.Value.
func (w *When) Set(text string) error {
	parsed, ok := parseWhen(text)
	if !ok || strings.HasPrefix(text, "+") && !w.OnlyPast {
		return errors.New("expected " + Times)
	}
	parsed.OnlyPast, parsed.text = w.OnlyPast, text
	*w = parsed
	return nil
}

// parseWhen reads the time of a flag. An age always lies in the past, so its minus sign is optional: 1d is -1d.
func parseWhen(text string) (_ When, ok bool) {
	switch text {
	case "now":
		return When{start: spec.Start{Kind: spec.StartAgo}}, true
	case "today":
		return When{local: true}, true
	case "yesterday":
		return When{local: true, days: 1}, true
	}
	if clock, ok := zones.ParseLocal(text); ok {
		return When{local: true, clock: clock}, true
	}
	for _, form := range []string{text, "-" + text} {
		if start, err := spec.ParseStart(form); err == nil {
			return When{start: start}, true
		}
	}
	return When{}, false
}

// String implements pflag.Value.
func (w *When) String() string { return w.text }

// Type implements pflag.Value.
func (*When) Type() string { return "WHEN" }

// Given reports whether the flag was set.
func (w *When) Given() bool { return w.text != "" }

// Local reports whether the time depends on a zone.
func (w *When) Local() bool { return w.local }

// Start returns the place to start reading, or nil if the flag was not set.
func (w *When) Start(zone *time.Location, now time.Time) *spec.Start {
	switch {
	case !w.Given():
		return nil
	case !w.local:
		return new(w.start)
	}
	clock := w.clock
	if clock.IsZero() {
		year, month, day := now.In(zone).Date()
		clock = time.Date(year, month, day-w.days, 0, 0, 0, 0, time.UTC)
	}
	return &spec.Start{Kind: spec.StartTime, Time: zones.FirstShowing(clock, zone)}
}

// Time returns the time that the flag stands for: now for latest, and zero for earliest or if it was not set.
func (w *When) Time(zone *time.Location, now time.Time) time.Time {
	switch start := w.Start(zone, now); {
	case start == nil:
		return time.Time{}
	case start.Kind == spec.StartLatest || start.Kind == spec.StartAgo:
		return now.Add(-start.Ago)
	default:
		return start.Time
	}
}
