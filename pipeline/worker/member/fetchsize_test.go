package member

import (
	"runtime/debug"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// With the usual fetches, a backlog of small results does not fit into a container of 96 MiB.
func TestFetchesOfASmallContainer(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for limit, want := range map[int64]int32{77 << 20: 512 << 10, 205 << 20: cluster.FetchBytes} {
		if debug.SetMemoryLimit(limit); largestFetch() != want {
			t.Errorf("a limit of %d MiB: fetches of %d bytes, want %d", limit>>20, largestFetch(), want)
		}
	}
}
