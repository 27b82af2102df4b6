package records

import (
	"testing"
	"time"
)

func TestFromTAI(t *testing.T) {
	for _, c := range [][2]string{
		{"2026-03-01T00:00:37Z", "2026-03-01T00:00:00Z"},
		{"2017-01-01T00:00:37.5Z", "2017-01-01T00:00:00.5Z"},
		{"2017-01-01T00:00:36.5Z", "2017-01-01T00:00:00Z"}, // within the leap second
		{"2017-01-01T00:00:35.5Z", "2016-12-31T23:59:59.5Z"},
		{"2000-01-01T00:00:32Z", "2000-01-01T00:00:00Z"},
		{"1980-01-06T00:00:19Z", "1980-01-06T00:00:00Z"},
		{"1972-01-01T00:00:10Z", "1972-01-01T00:00:00Z"},
	} {
		tai, _ := time.Parse(time.RFC3339Nano, c[0])
		if got := time.Unix(0, fromTAI(tai.UnixNano())).UTC().Format(time.RFC3339Nano); got != c[1] {
			t.Errorf("%s in TAI is %s, want %s", c[0], got, c[1])
		}
	}
}
