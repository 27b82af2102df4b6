package timestring

import (
	"math"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
)

// Whatever a clock shows is read as the time at which it did, given a timestamp within 14 minutes.
func TestInstantUndoesLocal(t *testing.T) {
	for _, name := range []string{"America/Los_Angeles", "Europe/Dublin", "America/Santiago", "Australia/Lord_Howe", "Pacific/Apia", "Africa/Casablanca", "Asia/Kolkata"} {
		place, err := zones.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		z := NewZone(zones.Clock(place))
		for _, set := range append(z.from[1:], 1e18) {
			for at := set - int64(3*time.Hour); at < set+int64(3*time.Hour); at += int64(15 * time.Minute) {
				want := time.Unix(0, at).In(place)
				_, ahead := want.Zone()
				month, day := Date(z.Local(at))
				if z.Local(at) != at+int64(ahead)*second || month != int64(want.Month()) || day != int64(want.Day()) {
					t.Fatalf("%v is shown as %v, day %d of month %d", want, time.Unix(0, z.Local(at)).UTC(), day, month)
				}
				for _, off := range []time.Duration{-14 * time.Minute, 14 * time.Minute} {
					if got := z.Instant(z.Local(at), at+int64(off)); got != at && want.Year() > 1970 {
						t.Fatalf("%v is read as %v", want, time.Unix(0, got).In(place))
					}
				}
			}
		}
	}
}

func TestLocalTimes(t *testing.T) {
	place, _ := zones.Load("America/Los_Angeles")
	z := NewZone(zones.Clock(place))
	for text, want := range map[string]string{
		"2026-11-01T01:30:00":           "2026-11-01T08:30:00Z", // the first of two
		"2026-03-08 02:30":              "2026-03-08T10:30:00Z", // skipped
		"2026-12-25":                    "2026-12-25T08:00:00Z",
		"Dec 25, 2026, 9:00:00 AM":      "2026-12-25T17:00:00Z",
		"[2026-12-25 09:00:00]":         "2026-12-25T17:00:00Z",
		"2026-12-25T09:00:00Z":          "2026-12-25T09:00:00Z",
		"2026-12-25 09:00:00 +0000":     "2026-12-25T09:00:00Z",
		"Fri, 25 Dec 2026 09:00:00 GMT": "2026-12-25T09:00:00Z",
		"/Date(1798189200000)/":         "2026-12-25T09:00:00Z",
		"[2026,12,25]":                  "2026-12-25T08:00:00Z",
		"[2026,12,25,9]":                "2026-12-25T17:00:00Z",
		"[ 2026, 7, 1,\n 9, 5 ]":        "2026-07-01T16:05:00Z",
		"[2026,12,25,9,0,7]":            "2026-12-25T17:00:07Z",
		"[2026,12,25,9,0,7,5000000]":    "2026-12-25T17:00:07.005Z",
		"[2026,12]":                     "",
		"[2026,2,30]":                   "",
		"[2026,12,25,]":                 "",
		"[2026,12,25,24,0]":             "",
		"[2026,12,25,9,0,7.5]":          "",
		"[2026,12,25,9,0,7,1000000000]": "",
		"[2026,12,25,9,0,7,0,0]":        "",
		"[2026,12,25,9,0,7,0,]":         "",
	} {
		ns, local, err := ParseLocal([]byte(text))
		if local {
			ns = z.Instant(ns, math.MinInt64)
		}
		if got := time.Unix(0, ns).UTC().Format(time.RFC3339Nano); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%s is %s (%v), want %q", text, got, err, want)
		}
	}
}
