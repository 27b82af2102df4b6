package member

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Only small results are left to be computed inside their transaction. The first fetches are small,
// later ones follow the last results, and never exceed what the client was made with.
func TestSmallResults(t *testing.T) {
	client, err := cluster.NewConsumer(kgo.FetchMaxBytes(cluster.FetchBytes), kgo.FetchMaxPartitionBytes(2000)) // it connects nowhere
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	s, size := &Membership{Pipeline: &Pipeline{}}, fetchSizeOf(client)
	for range smallPolls {
		if all, _ := size.next(fetchConditions{}); all != smallFetch {
			t.Errorf("one of the first fetches has %d bytes, want %d", all, smallFetch)
		}
	}
	for _, c := range []struct {
		results  []stream.Result
		computed int
		fetch    int32
	}{
		{nil, 0, cluster.FetchBytes},
		{[]stream.Result{{Count: 1}, {Count: 40}}, 0, smallFetch},
		{nil, 0, smallFetch},
		{[]stream.Result{{Count: 1}, {Count: 1e6}}, 2, cluster.FetchBytes},
	} {
		computed := 0
		s.outboxOf(&engine.Commit{Results: c.results}, c.results, func(n int) { computed = n })
		all, partition := size.next(fetchConditions{smallResults: s.smallResults.Load()})
		if computed != c.computed || all != c.fetch || partition != 2000 {
			t.Errorf("%v: %d computed at once and fetches of %d and %d bytes, want %d, %d and 2000", c.results, computed, all, partition, c.computed, c.fetch)
		}
	}
	all, partition := size.next(fetchConditions{smallResults: true, shortOfMemory: true})
	if all != tinyFetch || partition != 2000 {
		t.Errorf("fetches of %d and %d bytes while memory is short, want %d and 2000", all, partition, tinyFetch)
	}
}
