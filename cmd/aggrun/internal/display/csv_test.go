package display

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

func resultAt(second float64, warnings ...string) *results.Record {
	return &results.Record{
		Topic: "out", Names: []string{"time", "window_size", "count"}, Values: []any{second, 1.0, 2.0}, Warnings: warnings,
	}
}

// printCSV holds back some results without warnings, which two with warnings follow.
func printCSV(t *testing.T, clean int) (out, notes string) {
	t.Helper()
	var printed, noted strings.Builder
	c := NewCSV(&printed, &noted)
	c.Hold()
	var all []*results.Record
	for range clean {
		all = append(all, resultAt(0))
	}
	for _, r := range append(all, resultAt(1, "bad-records", "lookup-misses"), resultAt(2, "bad-records", "lookup-misses")) {
		if err := c.Write(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	return printed.String(), noted.String()
}

func TestCSVWaitsForItsFirstWarning(t *testing.T) {
	const want = `topic,key,time,window_size,count,$warnings
out,,1970-01-01T00:00:00Z,1,2,
out,,1970-01-01T00:00:01Z,1,2,"bad-records,lookup-misses"
out,,1970-01-01T00:00:02Z,1,2,"bad-records,lookup-misses"
`
	if out, notes := printCSV(t, 1); out != want || notes != "" {
		t.Errorf("got:\n%s%s", out, notes)
	}
}

func TestCSVNotesWarningsThatComeTooLateForAColumn(t *testing.T) {
	out, notes := printCSV(t, mostValuesHeld/3+1)
	if strings.Contains(out, "warnings") || !strings.HasSuffix(out, "out,,1970-01-01T00:00:02Z,1,2\n") {
		t.Errorf("the CSV begins with %q and ends with %q", out[:80], out[len(out)-80:])
	}
	const want = `note: the result of out at 1970-01-01T00:00:01Z has the warnings "bad-records,lookup-misses"`
	if !strings.HasPrefix(notes, want) || strings.Count(notes, "\n") != 1 {
		t.Errorf("got the notes:\n%s", notes)
	}
}
