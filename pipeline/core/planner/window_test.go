package planner

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

const day = 24 * time.Hour

func zoneNamed(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := zones.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

func TestCalendarWindows(t *testing.T) {
	for _, c := range []struct {
		zone           string
		window         spec.Window
		at, start, end string
	}{
		{"Europe/Berlin", spec.Window{Size: day}, "2024-03-31T12:00:00Z", "2024-03-31T00:00:00+01:00", "2024-04-01T00:00:00+02:00"},
		{"Europe/Berlin", spec.Window{Size: day}, "2024-10-27T22:59:59Z", "2024-10-27T00:00:00+02:00", "2024-10-28T00:00:00+01:00"},
		{"Europe/Berlin", spec.Window{Size: time.Hour}, "2024-10-27T00:30:00Z", "2024-10-27T02:00:00+02:00", "2024-10-27T02:00:00+01:00"},
		{"Europe/Berlin", spec.Window{Size: 2 * time.Hour}, "2024-10-27T01:30:00Z", "2024-10-27T02:00:00+02:00", "2024-10-27T04:00:00+01:00"},
		{"Europe/Berlin", spec.Window{Size: day, Offset: 6 * time.Hour}, "2024-03-31T03:00:00Z", "2024-03-30T06:00:00+01:00", "2024-03-31T06:00:00+02:00"},
		{"America/Santiago", spec.Window{Size: day}, "2024-09-08T12:00:00Z", "2024-09-08T01:00:00-03:00", "2024-09-09T00:00:00-03:00"},
		{"America/Santiago", spec.Window{Size: day}, "2024-04-07T03:30:00Z", "2024-04-06T00:00:00-03:00", "2024-04-07T00:00:00-04:00"},
		{"America/Havana", spec.Window{Size: day}, "2024-11-03T05:30:00Z", "2024-11-03T00:00:00-04:00", "2024-11-04T00:00:00-05:00"},
		{"Pacific/Apia", spec.Window{Size: day}, "2011-12-30T12:00:00Z", "2011-12-31T00:00:00+14:00", "2012-01-01T00:00:00+14:00"},
		{"Asia/Kathmandu", spec.Window{Size: time.Hour}, "2024-01-01T00:00:00Z", "2024-01-01T05:00:00+05:45", "2024-01-01T06:00:00+05:45"},
		{"Europe/Berlin", spec.Window{Size: day}, "2097-07-01T12:00:00Z", "2097-07-01T00:00:00+02:00", "2097-07-02T00:00:00+02:00"},
		{"", spec.Window{Size: 7 * day, Unit: spec.UnitWeek}, "2024-01-07T23:00:00Z", "2024-01-01T00:00:00Z", "2024-01-08T00:00:00Z"},
		{"", spec.Window{Size: 7 * day, Unit: spec.UnitWeek, Offset: 6 * day}, "2024-01-07T23:00:00Z", "2024-01-07T00:00:00Z", "2024-01-14T00:00:00Z"},
		{"", spec.Window{Size: 31 * day, Unit: spec.UnitMonth}, "2024-02-29T23:00:00Z", "2024-02-01T00:00:00Z", "2024-03-01T00:00:00Z"},
		{"", spec.Window{Size: 93 * day, Unit: spec.UnitMonth}, "1969-11-15T00:00:00Z", "1969-10-01T00:00:00Z", "1970-01-01T00:00:00Z"},
		{"Europe/Berlin", spec.Window{Size: 31 * day, Unit: spec.UnitMonth}, "2024-09-30T22:00:00Z", "2024-10-01T00:00:00+02:00", "2024-11-01T00:00:00+01:00"},
	} {
		if c.zone != "" {
			c.window.Timezone = zoneNamed(t, c.zone)
		}
		ns := func(s string) int64 {
			at, err := time.Parse(time.RFC3339, s)
			if err != nil {
				t.Fatal(err)
			}
			return at.UnixNano()
		}
		w := windowsOf(c.window)
		start := w.Pane(ns(c.at))
		if end := w.LastEnd(start); start != ns(c.start) || end != ns(c.end) || w.StartOf(end) != start || end-start > w.MaxSpan() {
			t.Errorf("%+v at %s: from %v to %v, want from %s to %s", c.window, c.at, time.Unix(0, start).UTC(), time.Unix(0, end).UTC(), c.start, c.end)
		}
	}
}

func TestWindowAfter(t *testing.T) {
	p := &Plan{Windows: windowsOf(spec.Window{Size: 12, Advance: 4, Offset: 1})}
	for at, want := range map[int64]int64{-4: -3, -3: 1, 0: 1, 1: 5} {
		if start, end := p.WindowAfter(at); start != want-12 || end != want {
			t.Errorf("after %d: from %d to %d, want the end %d", at, start, end, want)
		}
	}
}

// TestCalendarTwin reads the local clock every quarter of an hour. A window begins where the clock first shows
// a later one.
func TestCalendarTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	windows := []spec.Window{
		{Size: 2 * time.Hour}, {Size: 6 * time.Hour, Offset: 150 * time.Minute}, {Size: day}, {Size: day, Offset: 150 * time.Minute},
		{Size: 7 * day, Unit: spec.UnitWeek}, {Size: 31 * day, Unit: spec.UnitMonth}, {Size: 93 * day, Unit: spec.UnitMonth, Offset: 14 * day},
	}
	for _, name := range []string{"Europe/Berlin", "America/Santiago", "America/Havana", "Australia/Lord_Howe", "Antarctica/Troll", "Africa/Casablanca"} {
		for _, window := range windows {
			window.Timezone = zoneNamed(t, name)
			w, at := windowsOf(window), time.Date(1990+r.IntN(110), 1, 1, 0, 0, 0, 0, time.UTC)
			start, latest := w.Pane(at.UnixNano()), numberOfWindow(window, at)
			for range 370 * 24 * 4 {
				at = at.Add(15 * time.Minute)
				if n := numberOfWindow(window, at); n > latest {
					if end := w.FirstEnd(start); end != at.UnixNano() || w.StartOf(end) != start {
						t.Fatalf("%+v: the window that ends at %v ends at %v", window, at, time.Unix(0, end).UTC())
					}
					start, latest = at.UnixNano(), n
				}
				if got := w.Pane(at.UnixNano()); got != start {
					t.Fatalf("%+v: the window of %v begins at %v, want %v", window, at, time.Unix(0, got).UTC(), time.Unix(0, start).UTC())
				}
			}
		}
	}
}

func numberOfWindow(w spec.Window, at time.Time) int64 {
	_, ahead := at.In(w.Timezone).Zone()
	clock := at.Add(time.Duration(ahead)*time.Second - w.Offset)
	switch w.Unit {
	case spec.UnitWeek:
		year, week := clock.ISOWeek()
		return int64(100*year + week)
	case spec.UnitMonth:
		return int64(12*clock.Year()+int(clock.Month())-1) / w.Units()
	}
	return clock.UnixNano() / int64(w.Size)
}

// The engine asks for the pane of None if a record is late before the first commit.
func TestCalendarsTakeAnyTime(t *testing.T) {
	for _, zone := range []*time.Location{nil, zoneNamed(t, "Europe/Berlin"), zoneNamed(t, "America/Santiago")} {
		for _, months := range []time.Duration{1, 120} {
			w := windowsOf(spec.Window{Size: months * 31 * day, Unit: spec.UnitMonth, Timezone: zone})
			if first, last := w.Pane(stream.None), w.Pane(math.MaxInt64); first != stream.None || time.Unix(0, last).Year() < 2239 {
				t.Errorf("%d months in %v: the first pane is at %d, the last at %d", months, zone, first, last)
			}
			if end := w.FirstEnd(stream.None); time.Unix(0, end).Year() > 1701 {
				t.Errorf("%d months in %v: the first pane ends at %d", months, zone, end)
			}
		}
	}
}
