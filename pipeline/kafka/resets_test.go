package kafka

import (
	"strings"
	"testing"
)

// The log tells a spec that mixes two counters from one whose counters reset now and then.
func TestTooManyResetsAreLogged(t *testing.T) {
	for series, want := range map[string]int{"": 1, ", series: port": 0} {
		w := newWorld(t, 1, map[string]int32{"mount": 1})
		var samples []fields
		for i := range 300 {
			samples = append(samples, fields{"port": i % 2, "rx": float64(i%50 + 1000*(i%2))})
		}
		w.putAs(record(`{"name":"port","type":"int"},{"name":"rx","type":"double"}`), "mount", 0, "", epoch, samples...)
		log, err := w.runWithLog("pipelines:\n  p: {source: mount, window: 1s, aggregates: {bytes: increase(rx)}" + series + "}")
		if got := strings.Count(log, "a counter resets very often"); err != nil || got != want {
			t.Errorf("with %q: %d warnings, want %d; %v\n%s", series, got, want, err, log)
		}
	}
}
