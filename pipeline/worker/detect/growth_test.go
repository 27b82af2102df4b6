package detect

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func TestGroupGrowth(t *testing.T) {
	for _, c := range []struct {
		name            string
		rows, perSecond int64
		open            int
		seen            func(rows int64) int64
		ever, atEnd     bool
	}{
		{"request ids", 2e6, 1000, 60_000, func(n int64) int64 { return n }, true, true},
		{"five records for each request", 1e7, 1000, 60_000, func(n int64) int64 { return n / 5 }, true, true},
		{"request ids on a slow topic", 300_000, 1, 80_000, func(n int64) int64 { return n }, true, true},
		{"returning users", 1e7, 1, 20_000, func(n int64) int64 { return min(n, 20_000) + n/100 }, false, false},
		{"a million devices, once a day", 1e7, 12, 1e6, func(n int64) int64 { return min(n, 1e6) }, false, false},
		{"a larger fleet", 1e7, 1000, 2e6, func(n int64) int64 { return min(n, 2e6) }, true, false},
		{"few orders at a time", 1e7, 1000, 5000, func(n int64) int64 { return n }, false, false},
	} {
		var g Growth
		var ever, atEnd bool
		for rows := int64(0); rows <= c.rows; rows += 1000 {
			census := engine.Census{Rows: rows, Seen: c.seen(rows), Open: c.open}
			if warn, judged := g.observe(census, 1e6, time.Unix(rows/c.perSecond, 0)); judged {
				ever = ever || warn
				atEnd = warn
			}
		}
		if ever != c.ever || atEnd != c.atEnd {
			t.Errorf("%s: warned %t, and at the end %t; want %t and %t", c.name, ever, atEnd, c.ever, c.atEnd)
		}
	}
}

// A worker that has lost its shards, or whose source has fallen silent, gets no rows for another verdict.
func TestGrowthWarningEndsWithoutRecords(t *testing.T) {
	var g Growth
	now := time.Unix(0, 0)
	c := engine.Census{Rows: 2e6, Seen: 2e6, Open: 50_000}
	if warn, _ := g.observe(c, 1e6, now); !warn {
		t.Fatal("there is no warning")
	}
	c.Open = 0
	if _, judged := g.observe(c, 1e6, now.Add(time.Minute)); judged {
		t.Error("the warning ends with each window")
	}
	if warn, judged := g.observe(c, 1e6, now.Add(2*time.Hour)); warn || !judged {
		t.Error("the warning outlasts the groups")
	}
}
