package records

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// received returns a record whose timestamp on the wire is ms, as kgo returns it. kgo
// counts nanoseconds in 64 bits, which do not hold the years before 1677 and after
// 2262.
func received(ms int64) *kgo.Record { return &kgo.Record{Timestamp: time.Unix(0, ms*1e6)} }

func TestEventTime(t *testing.T) {
	for ms, want := range map[int64]string{
		1_700_000_000_000:         "",
		0:                         "",
		-2:                        "", // 1969
		furthest:                  "",
		-furthest:                 "",
		-1:                        "the record has no timestamp",
		furthest + 1:              "timestamp 4611686018428 ms is out of range",
		-furthest - 1:             "timestamp -4611686018428 ms is out of range",
		253_402_300_799_999:       "the record's timestamp is out of range", // 9999
		1_700_000_000_000_000:     "the record's timestamp is out of range", // µs
		1_700_000_000_000_000_000: "the record's timestamp is out of range", // ns
	} {
		at, reason := eventTime(received(ms))
		if reason != want || want == "" && at != ms*1e6 {
			t.Errorf("%d ms: %d, %q, want %q", ms, at, reason, want)
		}
	}
}

// A record without a usable timestamp cannot be found by time, whatever kgo makes of it.
func TestUnusableTimestampsAreLed(t *testing.T) {
	const now = 1_700_000_000_000
	for ms, want := range map[int64]bool{now: false, now - 5000: false, now + 1e9: false, now - 5001: true, 0: true, -1: true, now * 1000: true} {
		if got := stream.Leads(now*1e6, stampOf(received(ms))); got != want {
			t.Errorf("timestamp %d: leads is %v", ms, got)
		}
	}
}
