package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/unique"
)

func TestReusedIDIsFoundAcrossBatches(t *testing.T) {
	p := &partition{}
	p.dedup.shared = &deduplicator{Deduplicator: &unique.Deduplicator{}}
	p.dedup.shared.Within = int64(10 * time.Minute)
	// In each hour, one id is repeated ten times a second for some seconds. Another id with its hash is retried in between.
	f := func(hours, seconds int, want bool) {
		t.Helper()
		var watch idWatch
		for hour := range hours {
			start := time.Duration(hour) * time.Hour
			for i := range 10 * seconds {
				watch.noteDuplicate(p, 0, identifiedRow{id: unique.ID{1}, eventTime: int64(start + time.Duration(i/10)*time.Second)})
			}
			watch.noteDuplicate(p, 0, identifiedRow{id: unique.ID{1 + followedIDs}, eventTime: int64(start + time.Hour/2)})
		}
		if got := len(watch.found.Reused) > 0; got != want {
			t.Errorf("%d batches of %d seconds: that the id is reported is %t", hours, seconds, got)
		}
	}
	f(20, 30, true)
	f(20, 10, true)
	f(1000, 5, false) // This may be a sequence number that wraps around, and is retried a few times in each round.
}

func TestOwnPartitionCostsNoLookup(t *testing.T) {
	p := &partition{}
	watch := idWatch{byTopic: map[string][]*partition{p.ID.Topic: {p}}, lookupsLeft: 1}
	watch.noteFirst(p, 0, identifiedRow{})
	if watch.lookupsLeft != 1 {
		t.Errorf("%d lookups are left, want 1", watch.lookupsLeft)
	}
}
