package stages

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

func TestBacklogKeepsNoWindowOpenForAReplacement(t *testing.T) {
	b := NewBacklog(0, stream.None, Mark{Offset: 7, Progress: Busy(60)})
	b.AddBackfilled(0, 20, "a")
	b.AddBackfilled(1, 10, "b") // Another shard may be behind.
	b.AddBackfilled(2, 5, "a")  // This goes back in its own shard.
	b.Add(3, 30)
	b.AddBackfilled(4, 40, "a") // This fills a gap in the order of time.
	b.Add(5, 50)
	b.AddBackfilled(6, 30, "b") // This may replace the result at offset 3.

	var got [][2]int64
	for _, mark := range b.Marks() {
		got = append(got, [2]int64{mark.Offset, mark.Reached})
	}
	want := [][2]int64{{0, 10}, {3, 30}, {4, 40}, {5, 50}, {7, 60}}
	if !slices.Equal(got, want) {
		t.Errorf("got the offsets and watermarks %v, want %v", got, want)
	}
}
