package member

import (
	"runtime/debug"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides how many bytes a reader, a client that fetches and decodes ahead of the worker, asks for at once.
//
// Large fetches are the fastest, unless results are small, which means that each aggregates only a few records. In that
// case the worker is slower than its readers, so more records would only wait in memory. One large fetch would also
// span thousands of windows, and those stay open until the other partitions have caught up.

const (
	smallResult = 32      // results are small if they have fewer records than this on average
	smallFetch  = 1 << 20 // the limit in bytes that takes the place of cluster.FetchBytes while results are small
	tinyFetch   = 1 << 19 // the limit in bytes while memory is short
)

// smallPolls is how many polls of a new reader are small in any case, since the size of results is not known yet.
// Partitions that large fetches had moved apart would stay apart.
const smallPolls = 8

// littleMemory is the memory limit of Go, in bytes, below which a backlog is read by one reader and in small fetches.
const littleMemory = 128 << 20

func hasLittleMemory() bool {
	return debug.SetMemoryLimit(-1) < littleMemory // A negative argument only reads the limit.
}

// largestFetch returns the limit of a fetch that a reader's client is made with, in bytes. cluster.FetchBytes is about
// 2.6 MiB.
func largestFetch() int32 {
	if hasLittleMemory() {
		return tinyFetch
	}
	return cluster.FetchBytes
}

// areSmall reports whether results have fewer than smallResult records on average. It is false if there are no results.
func areSmall(results []stream.Result) bool {
	records := int64(0)
	for i := range results {
		records += results[i].Count
	}
	return records < smallResult*int64(len(results))
}

// fetchSize chooses the limits for the fetches of one client. Only the goroutine of that client's reader uses it.
type fetchSize struct {
	totalBytes     int32 // the limit of a whole fetch that the client was made with
	partitionBytes int32 // its limit for each partition of a fetch
	polls          int   // how many polls there have been, counted up to smallPolls
}

// fetchSizeOf asks a new client for its limits, because Config.Options may have overridden ours.
func fetchSizeOf(client *cluster.Consumer) fetchSize {
	total, partition := client.FetchLimits()
	return fetchSize{totalBytes: total, partitionBytes: partition}
}

// fetchConditions are the reasons for which a reader may fetch less than its client allows.
type fetchConditions struct {
	smallResults  bool // the last commit had small results, or so many groups are open that the next one probably will
	shortOfMemory bool // the process is close to its memory limit, or several pipelines catch up (crowd.go)
}

// next counts a poll, and returns the limits for it, which never exceed those that the client was made with.
func (f *fetchSize) next(now fetchConditions) (totalBytes, partitionBytes int32) {
	justStarted := f.polls < smallPolls
	if justStarted {
		f.polls++
	}
	switch {
	case now.shortOfMemory:
		return min(f.totalBytes, tinyFetch), min(f.partitionBytes, tinyFetch)
	case justStarted || now.smallResults:
		return min(f.totalBytes, smallFetch), min(f.partitionBytes, smallFetch)
	}
	return f.totalBytes, f.partitionBytes
}
