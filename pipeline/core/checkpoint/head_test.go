package checkpoint

import (
	"math"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestLatestRemoved(t *testing.T) {
	const clock, grace = 10_000, 10
	for name, c := range map[string]struct {
		head []int64
		want int64
	}{
		"in order":                       {[]int64{100, 110, 120, 130}, 100},
		"a straggler":                    {[]int64{20, 100, 110, 120}, 100},
		"stragglers of different ages":   {[]int64{-900, -500, -700, 100, 110, 120, 130}, 100},
		"a pause like the others":        {[]int64{70, 100, 110, 120}, 70},
		"a pause after many records":     {[]int64{10, 20, 30, 40, 100, 110, 120}, 10},
		"bursts with equal times":        {[]int64{100, 200, 200, 200, 300, 300, 300}, 100},
		"stragglers further on":          {[]int64{20, 100, -500, 110, 120}, 100},
		"one record far ahead":           {[]int64{100, 9000, 110, 120, 130}, 100},
		"a device whose clock is fast":   {[]int64{100, 400, 110, 410, 120, 420}, 400},
		"the first is ahead of clock":    {[]int64{20_000, 100, 110}, 100},
		"all are ahead of the clock":     {[]int64{20_000, 20_001}, stream.None},
		"too few records to compare":     {[]int64{20, 100}, 20},
		"disorder within grace":          {[]int64{98, 97, 103, 108, 102}, 103},
		"a late record is no disorder":   {[]int64{100, 110, 60, 120}, 100},
		"a time that would overflow":     {[]int64{math.MinInt64 + 1, 100, 110, 120}, 100},
		"disorder does not pass a clock": {[]int64{clock, clock - 1, clock - 9, clock - 2}, clock},
	} {
		if got := latestRemoved(c.head, clock, grace); got != c.want {
			t.Errorf("%s: %v gives %d, want %d", name, c.head, got, c.want)
		}
	}
}
