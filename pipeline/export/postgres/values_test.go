package postgres

import "testing"

func TestTimeLiteral(t *testing.T) {
	for number, want := range map[string]string{
		"100000000":          "1973-03-03T09:46:40Z",
		"1e+11":              "5138-11-16T09:46:40Z",
		"99999999999.999":    "5138-11-16T09:46:39.999Z",
		"1759276800.000001":  "2025-10-01T00:00:00.000001Z",
		"1759276800.1229999": "2025-10-01T00:00:00.123Z",
		"1759276799.9999998": "2025-10-01T00:00:00Z",
	} {
		if got := timeLiteral(number); got != want {
			t.Errorf("%s: got %s, want %s", number, got, want)
		}
	}
	for _, other := range []string{"20251201", "99999999.9", "100000000001", "-1759276800", "1e999", "NaN", "true", "[1e9]"} {
		if got := timeLiteral(other); got != other {
			t.Errorf("%s has become %s", other, got)
		}
	}
}
