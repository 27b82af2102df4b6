package preflight

import (
	"math"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
)

// pointAt returns a point of a partition.
func pointAt(offset int64, eventTime time.Duration) localrun.Point {
	return localrun.Point{Offset: offset, Time: int64(eventTime)}
}

// historyOf returns the history of a partition with 1,000 offsets, which is looked at 1,200 s after the epoch.
func historyOf(points ...localrun.Point) *history {
	return &history{end: pointAt(1000, 1200*time.Second), points: points, densities: []float64{1, 3}, width: 8}
}

func TestOffsetsInAWindow(t *testing.T) {
	const s = time.Second
	late, early := pointAt(900, 900*s), pointAt(800, 800*s)
	for name, c := range map[string]struct {
		history       *history
		length        time.Duration
		countsSilence bool
		want, atMost  float64
	}{
		"the start is interpolated":         {historyOf(late, early, pointAt(400, 600*s)), 200 * s, false, 100 + 200, 2 * 600},
		"a point at the start is inside":    {historyOf(late, early, pointAt(400, 600*s)), 100 * s, false, 100, 2 * 600},
		"more than an eighth precedes it":   {historyOf(late, early, pointAt(101, 101*s)), 200 * s, false, 200, 2 * 899},
		"an eighth may be before a gap":     {historyOf(late, early, pointAt(100, 100*s)), 200 * s, false, 1000 - 792, math.Inf(1)},
		"the rate is extrapolated":          {historyOf(late, early), time.Hour, false, 3600, math.Inf(1)},
		"the silence halves the rate":       {historyOf(late, early), time.Hour, true, 1800, math.Inf(1)},
		"a second is enough to have a rate": {historyOf(pointAt(900, s), pointAt(800, 0)), time.Hour, false, 360_000, math.Inf(1)},
		"less is not":                       {historyOf(pointAt(900, s-1), pointAt(800, 0)), time.Hour, false, 1000 - 792, math.Inf(1)},
	} {
		if got := c.history.offsetsIn(c.length, c.countsSilence); got != c.want {
			t.Errorf("%s: got %v offsets, want %v", name, got, c.want)
		}
		if got := c.history.valuesAtMost(c.length); got != c.atMost {
			t.Errorf("%s: got at most %v values, want %v", name, got, c.atMost)
		}
	}
}

func TestProbesOfAHistory(t *testing.T) {
	const s = time.Second
	h := historyOf(pointAt(950, 950*s), pointAt(840, 840*s))
	// The geometric mean of the distances 160 and 1,000 is 400, and a probe begins a quarter of its width earlier.
	read, isNeeded := h.nextProbe(200 * s)
	if want := (checkpoint.Range{From: 598, To: 606}); read != want || !isNeeded {
		t.Errorf("got %v and %t, want %v", read, isNeeded, want)
	}
	h.addProbe(localrun.Density{Values: 800, Early: pointAt(744, 750*s-1)}, read, 200*s)
	h.addProbe(localrun.Density{Values: 40, Early: pointAt(753, 750*s)}, read, 200*s)
	if got := h.perOffset(); got != 3 {
		t.Errorf("got %v values per offset, want the mean of 1, 3 and 5, without the probe before the window", got)
	}
	if _, isNeeded := h.nextProbe(200 * s); !isNeeded {
		t.Error("9 of 256 offsets are in doubt, which needs a probe")
	}
	h.addProbe(localrun.Density{Early: pointAt(752, 750*s)}, read, 200*s)
	if _, isNeeded := h.nextProbe(200 * s); isNeeded {
		t.Error("8 of 256 offsets are in doubt, which needs no probe")
	}
}

func TestOffsetsInTheBusiestPane(t *testing.T) {
	const s = time.Second
	h := historyOf(pointAt(900, 900*s), pointAt(890, 890*s), pointAt(690, 875*s), pointAt(200, 874*s))
	for length, want := range map[time.Duration]float64{24 * s: 10, 25 * s: 100, 26 * s: 490} {
		if got := h.offsetsInBusiestPane(length, 10*s); got != want {
			t.Errorf("a window of %v: got %v, want %v", length, got, want)
		}
	}
}

func TestMegabytesAreRoundedUp(t *testing.T) {
	for bytes, want := range map[int64]int64{0: 0, 1: 1, 1 << 20: 1, 1<<20 + 1: 2} {
		if got := megabytesOf(bytes); got != want {
			t.Errorf("%d bytes: got %d MB, want %d", bytes, got, want)
		}
	}
}
