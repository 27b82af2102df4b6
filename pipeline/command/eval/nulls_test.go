package eval

import (
	"strings"
	"testing"
)

func TestAlwaysNull(t *testing.T) {
	f := func(settings, input string, want int) {
		t.Helper()
		_, notes, err := evaluate(t, "window: 1m, "+settings, input)
		if err != nil || strings.Count(notes, "[always-null]") != want {
			t.Errorf("%s: got %q and %v, want %d warnings", settings, notes, err, want)
		}
	}
	const total = "aggregates: {total: sum(energy)}"
	f(total, jsonl, 1)
	f(total, "t,speed\n1704067200,3\n", 1)
	f(total+", sink: {format: influx}", jsonl, 1)
	f(total+", rollups: 1h", jsonl, 1)
	f("aggregates: {a: max(energy), b: min(energy), c: max(speed), d: last(site)}", jsonl, 2)

	// A single value is enough, however late it comes.
	f(total, strings.Repeat(first+"\n", 5000)+`{"t":1704069000,"energy":1}`, 0)
	// An alert on a missing value leaves out the results that have one.
	f(total+", having: total == nil", jsonl+`{"t":1704069000,"energy":1}`, 0)
}
