package audit

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func TestTimeText(t *testing.T) {
	santiago, err := time.LoadLocation("America/Santiago")
	if err != nil {
		t.Fatal(err)
	}
	for want, at := range map[string]time.Time{
		"2026-03-01":                     time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC),
		"2026-03-01T00:00:00.000000001Z": time.Date(2026, 3, 1, 0, 0, 0, 1, time.UTC),
		"2026-02-28T21:00:00-03:00":      time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC).In(santiago),
		"2024-09-08":                     time.Date(2024, 9, 8, 1, 0, 0, 0, santiago), // The clocks skipped midnight.
	} {
		if got := TimeText(at); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
