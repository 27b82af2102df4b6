package timestring

import (
	"testing"
	"time"
)

// checkUsual compares ParseUsual with the general parser, and reports whether ParseUsual has taken the text.
func checkUsual(t *testing.T, text []byte) bool {
	ns, local, ok := ParseUsual(text)
	if !ok {
		return false
	}
	want, wantLocal, err := parseAny(text)
	if err != nil || ns != want || local != wantLocal {
		t.Fatalf("%q is %d, local %t; the general parser has %d, %t, %v", text, ns, local, want, wantLocal, err)
	}
	return true
}

func TestUsualDays(t *testing.T) {
	for at := time.Date(1969, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() <= 2100; at = at.Add(23*time.Hour + 1234567891) {
		covered := at.Year() >= 1970 && at.Year() < 2100
		if taken := checkUsual(t, []byte(at.Format(time.RFC3339Nano))); taken != covered {
			t.Fatalf("%v: taken is %t", at, taken)
		}
	}
}

// Each byte of a usual time is replaced by every other byte, and the time is also cut off there.
func TestUsualTimesWithDamage(t *testing.T) {
	for _, sound := range []string{
		"2024-02-29 23:50:50", "2099-12-31T20:59:00.5-23:50", "1970-01-01T00:00:00.123456789Z", "2026-10-30 04:14:50+01:00",
	} {
		if !checkUsual(t, []byte(sound)) {
			t.Errorf("%s is not taken", sound)
		}
		for at := range len(sound) {
			text := []byte(sound)
			for c := range 256 {
				text[at] = byte(c)
				checkUsual(t, text)
				checkUsual(t, text[:at+1])
			}
		}
	}
}
