package timestring

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestYearless(t *testing.T) {
	for _, c := range []struct{ text, near, want string }{
		{"Dec 24 18:00:00", "2026-12-24T18:00:03Z", "2026-12-24T18:00:00Z"},
		{"Dec  4 18:00:00", "2026-12-24T18:00:03Z", "2026-12-04T18:00:00Z"},
		{"Dec 4 18:00:00.25", "2026-12-24T18:00:03Z", "2026-12-04T18:00:00.25Z"},
		{"Dec 31 23:59:58", "2027-01-01T00:00:03Z", "2026-12-31T23:59:58Z"},
		{"Jan 01 00:00:02", "2026-12-31T23:00:02Z", "2027-01-01T00:00:02Z"},
		{"Feb 29 12:00:00", "2028-03-01T00:00:00Z", "2028-02-29T12:00:00Z"},
		{"Feb 29 12:00:00", "2029-01-10T00:00:00Z", "2028-02-29T12:00:00Z"},
		{"Jan  1 00:00:00", "2026-07-02T12:00:00Z", "2026-01-01T00:00:00Z"}, // Both years are equally near.
		{"Feb 29 12:00:00", "2026-03-01T00:00:00Z", ""},
		{"Feb 30 12:00:00", "2028-03-01T00:00:00Z", ""},
		{"Dec 24 18:00:00 2020", "2026-12-24T18:00:03Z", ""},
		{"Dec 24 18:00:00 CET", "2026-12-24T18:00:03Z", ""},
		{"Dec 24 25:00:00", "2026-12-24T18:00:03Z", ""},
		{"Dez 24 18:00:00", "2026-12-24T18:00:03Z", ""},
	} {
		near, _ := time.Parse(time.RFC3339, c.near)
		got := ""
		if y, ok := ParseYearless([]byte(c.text)); ok {
			if ns, ok := y.Near(near.UnixNano()); ok {
				got = time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
			}
		}
		if got != c.want {
			t.Errorf("%q near %s: got %q, want %q", c.text, c.near, got, c.want)
		}
	}
}

// A time gets its own year back from any timestamp that is less than half a year away.
func TestYearlessFindsItsYear(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		const days = 86400
		at := time.Unix(random.Int64N(100*365*days), 0).UTC()
		near := at.Add(time.Duration(random.Int64N(364*days)-182*days) * time.Second)
		y, _ := ParseYearless([]byte(at.Format(time.Stamp)))
		if ns, ok := y.Near(near.UnixNano()); !ok || ns != at.UnixNano() {
			t.Fatalf("%v near %v: got %v, %v", at, near, time.Unix(0, ns).UTC(), ok)
		}
	}
}
