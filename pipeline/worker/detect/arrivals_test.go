package detect

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This is the example at the top of arrivals.go, followed by answers that must not pass for a record.
func TestArrivals(t *testing.T) {
	first, second := stream.Partition{Topic: "t"}, stream.Partition{Topic: "t", ID: 1}
	partitions := map[string][]stream.Partition{"t": {first, second}}
	limits := map[string]time.Duration{"t": 5 * time.Minute}
	var all Arrivals
	look := func(after time.Duration, ends map[stream.Partition]stream.End, want ...string) {
		t.Helper()
		all.Follow(partitions, ends, start.Add(after), func([]stream.Partition) (time.Time, error) { return start.Add(-30 * time.Minute), nil })
		wantFindings(t, after.String(), all.Check(limits), want...)
	}
	endAt := func(high int64) map[stream.Partition]stream.End {
		return map[stream.Partition]stream.End{first: {High: high}, second: {High: 5}}
	}
	look(0, endAt(10))
	look(time.Minute, endAt(10), "since 2025-03-01T11:30:00Z")
	look(3*time.Minute, endAt(11))
	look(7*time.Minute, endAt(11))
	look(8*time.Minute, endAt(11), "since 2025-03-01T12:03:00Z")
	look(9*time.Minute, map[stream.Partition]stream.End{first: {High: 99}}, "12:03:00Z") // One broker does not answer.
	look(10*time.Minute, endAt(0), "12:03:00Z")                                          // The topic is created again.
	clear(partitions)
	look(11*time.Minute, nil)
}
