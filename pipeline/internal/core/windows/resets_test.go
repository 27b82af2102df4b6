package windows

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

func TestTooManyResets(t *testing.T) {
	every := func(windows, resets int64) func(int64) int64 {
		return func(window int64) int64 { return resets * (1 - min(window%windows, 1)) }
	}
	for _, c := range []struct {
		name            string
		series, records int64 // of a window, and of each series in it
		resets          func(window int64) int64
		doubtful        bool
	}{
		{"two ports are mixed", 1, 60, every(1, 30), true},
		{"two ports take turns, with one sample in a window", 1, 1, every(2, 1), true},
		{"twelve ports come in the order of their values", 1, 12, every(1, 1), true},
		{"a switch restarts at once, and then now and again", 48, 1, every(20, 1), false},
		{"the day's total in windows of a day", 1000, 24, every(1, 1), false},
		{"a gauge", 100, 10, every(1, 5), true},
	} {
		var r resets
		for window := range int64(1000) {
			for range c.series {
				r.add(r.of(carry.Name{Text: "x"}), window, c.resets(window), c.records)
			}
		}
		if (r.doubt != "") != c.doubtful {
			t.Errorf("%s: %q", c.name, r.doubt)
		}
	}
}
