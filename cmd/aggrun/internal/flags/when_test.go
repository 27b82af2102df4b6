package flags

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
)

func TestWhen(t *testing.T) {
	now := time.Date(2026, 12, 25, 23, 30, 0, 0, time.UTC) // the 26th in Berlin
	for _, c := range []struct{ text, zone, want string }{
		{"2026-12-25", "UTC", "2026-12-25T00:00:00Z"},
		{"2026-12-25", "Europe/Berlin", "2026-12-24T23:00:00Z"},
		{"2026-07-01 06:00", "Europe/Berlin", "2026-07-01T04:00:00Z"},
		{"2026-07-01T06:00:30", "Asia/Kolkata", "2026-07-01T00:30:30Z"},
		{"2026-07-01T06:00:00Z", "Europe/Berlin", "2026-07-01T06:00:00Z"},
		{"today", "Europe/Berlin", "2026-12-25T23:00:00Z"},
		{"yesterday", "Europe/Berlin", "2026-12-24T23:00:00Z"},
		{"yesterday", "UTC", "2026-12-24T00:00:00Z"},
		{"1d", "Europe/Berlin", "2026-12-24T23:30:00Z"},
		{"-1d", "UTC", "2026-12-24T23:30:00Z"},
		{"now", "UTC", "2026-12-25T23:30:00Z"},
		{"latest", "UTC", "2026-12-25T23:30:00Z"},
		{"earliest", "UTC", "0001-01-01T00:00:00Z"},
		{"2026-03-29 12:00", "Europe/Berlin", "2026-03-29T10:00:00Z"},
		{"2026-10-25 02:30", "Europe/Berlin", "2026-10-25T00:30:00Z"}, // clocks show it twice
		{"2024-09-08", "America/Santiago", "2024-09-08T04:00:00Z"},    // the day begins at 01:00
		{"2024-04-07", "America/Santiago", "2024-04-07T04:00:00Z"},    // the day before has 23:00 twice
	} {
		zone, err := zones.Load(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		var w When
		if err := w.Set(c.text); err != nil || w.Time(zone, now).Format(time.RFC3339) != c.want {
			t.Errorf("%s in %s is %v, %v; want %s", c.text, c.zone, w.Time(zone, now), err, c.want)
		}
	}
	for _, text := range []string{"", "soon", "1", "--1d", "+1h", "2026-02-30", "12/11/2026", "0001-01-01"} {
		if new(When).Set(text) == nil {
			t.Errorf("%q is taken", text)
		}
	}
	if w := (When{OnlyPast: true}); w.Set("+1h") != nil || now.Sub(w.Time(time.UTC, now)) != time.Hour {
		t.Error("+1h is no age where only the past makes sense")
	}
}
