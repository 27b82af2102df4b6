package member

import (
	"runtime/debug"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file decides how much a fetch brings.

// smallFetch takes the place of cluster.FetchBytes while results have fewer records than smallResult on
// average. Then the worker is slower than its readers, so more would only wait in memory. And a
// fetch spans thousands of windows, which stay open until the other partitions have followed.
const (
	smallFetch  = 1 << 20
	smallResult = 32
)

// smallPolls is how many polls of a reader are small in any case, since the size of results is not
// known at first. Partitions that large fetches have moved apart would stay apart.
const smallPolls = 8

// littleMemory is the memory limit of Go below which a backlog is read by one reader, in small fetches.
const littleMemory = 128 << 20

func hasLittleMemory() bool { return debug.SetMemoryLimit(-1) < littleMemory }

// largestFetch returns the limit of fetches that a reader is made with, bytes.
func largestFetch() int32 {
	if hasLittleMemory() {
		return smallFetch / 2
	}
	return cluster.FetchBytes
}

// areSmall reports whether results have few records each.
func areSmall(results []stream.Result) bool {
	records := int64(0)
	for i := range results {
		records += results[i].Count
	}
	return records < smallResult*int64(len(results))
}

// fetchSize sets the limits of one client.
type fetchSize struct {
	totalBytes, partitionBytes int32 // the limits that it was made with, bytes; Config.Options may have set them
	polls                      int   // so far, up to smallPolls
}

func fetchSizeOf(client *kgo.Client) fetchSize {
	return fetchSize{totalBytes: client.OptValue(kgo.FetchMaxBytes).(int32), partitionBytes: client.OptValue(kgo.FetchMaxPartitionBytes).(int32)}
}

// next returns the limits for the next poll. small reports that results have few records.
func (f *fetchSize) next(small bool) (all, partition int32) {
	if f.polls < smallPolls {
		f.polls++
		small = true
	}
	if small {
		return min(f.totalBytes, smallFetch), min(f.partitionBytes, smallFetch)
	}
	return f.totalBytes, f.partitionBytes
}
