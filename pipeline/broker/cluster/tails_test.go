package cluster

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTailBesideATopicThatFails(t *testing.T) {
	w := endsWorld(t)
	w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "b", Err: kerr.UnknownServerError, Count: -1})
	if got := w.client.Tails(t.Context(), []string{"a", "b"}, 0); got["a"].Err != nil || len(got["a"].Records) != 20 || got["b"].Err == nil {
		t.Errorf("a: %d records, %v; b: %v", len(got["a"].Records), got["a"].Err, got["b"].Err)
	}
}

// A sample comes from all partitions alike. Its last records are those of the smallest tail.
func TestTailSizes(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(2, "a"))
	w.put(sources[0], epoch, 300)
	w.put(sources[1], epoch, 300)
	for n, want := range map[int64]int{0: 2 * TailLeast, 200: 200, 1000: 600} {
		tail := w.client.Tails(t.Context(), []string{"a"}, n)["a"]
		if tail.Err != nil || len(tail.Records) != want || len(tail.Last(TailLeast)) != 2*TailLeast || tail.Bounds[sources[1]].End.Stable != 300 {
			t.Errorf("%d asked for: %d records, %v, %v", n, len(tail.Records), tail.Bounds, tail.Err)
		}
	}
}

// Partitions are read from their offsets to their ends, and what lies beyond is left out.
func TestReadRanges(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(2, "a"))
	w.put(sources[0], epoch, 1500)
	w.put(sources[1], epoch, 10)
	unread, seen := Ranges{sources[0]: {From: 100, To: 1200}, sources[1]: {From: 7, To: 8}}, map[int32][]int64{}
	failed, err := w.client.Read(t.Context(), time.Minute, unread, func(rec *kgo.Record) {
		seen[rec.Partition] = append(seen[rec.Partition], rec.Offset)
	})
	if err != nil || len(failed)+len(unread) > 0 || len(seen[0]) != 1100 || seen[0][0] != 100 || seen[0][1099] != 1199 || len(seen[1]) != 1 || seen[1][0] != 7 {
		t.Errorf("%v, %v: left %v, %d and %d records", failed, err, unread, len(seen[0]), len(seen[1]))
	}
}
