package stages

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestBacklogKeepsNoWindowOpenForAReplacement(t *testing.T) {
	b := NewBacklog(0, stream.None, Mark{Offset: 7, Progress: Busy(60)})
	b.AddResult(Result{Offset: 0, Time: 20, WindowEnd: 20, Shard: "a", Backfilled: true})
	// Another shard may be behind.
	b.AddResult(Result{Offset: 1, Time: 10, WindowEnd: 10, Shard: "b", Backfilled: true})
	// This goes back in its own shard.
	b.AddResult(Result{Offset: 2, Time: 5, WindowEnd: 5, Shard: "a", Backfilled: true})
	b.AddResult(Result{Offset: 3, Time: 30, WindowEnd: 30, Shard: "a"})
	// This fills a gap in the order of time.
	b.AddResult(Result{Offset: 4, Time: 40, WindowEnd: 40, Shard: "a", Backfilled: true})
	b.AddResult(Result{Offset: 5, Time: 50, WindowEnd: 50, Shard: "a"})
	// This may replace the result at offset 3.
	b.AddResult(Result{Offset: 6, Time: 30, WindowEnd: 30, Shard: "b", Backfilled: true})

	var got [][2]int64
	for _, mark := range b.Marks() {
		got = append(got, [2]int64{mark.Offset, mark.Reached})
	}
	want := [][2]int64{{0, 10}, {3, 30}, {4, 40}, {5, 50}, {7, 60}}
	if !slices.Equal(got, want) {
		t.Errorf("got the offsets and watermarks %v, want %v", got, want)
	}
}
