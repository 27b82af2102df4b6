package member

import "github.com/aggrun/aggrun/spec"

// This file decides how many readers a backlog gets.

const (
	// A client has one fetch under way to a broker, and decodes its answer before it asks for more. With two, one
	// asks while the other decodes. That is enough for formats that are decoded as fast as they are aggregated.
	usualReaders = 2
	maxReaders   = 16 // the one goroutine that aggregates keeps no more busy

	// readerMemory is the part of Go's memory limit that allows one more reader. Its fetches, chunks and known series
	// can take half of that. The rest is for windows.
	readerMemory    = littleMemory
	chunksPerReader = 2 // of each reader beyond the usual ones
)

// How many unread records make one more reader worthwhile. A record of OTLP often has thousands of data points.
const (
	backlog     = 50_000
	otlpBacklog = 500
)

// readersFor returns how many readers some sources may have, with so many unread records, cores and bytes of memory.
// A reader is made only if it gets a partition.
func readersFor(sources []spec.Source, behind int64, cores int, memory int64) int {
	most, each := usualReaders, int64(backlog)
	for _, s := range sources {
		if s.Format.Schemaless() { // decoding is most of the work
			most = min(max(cores, usualReaders), maxReaders)
		}
		if s.Format == spec.FormatOTLP {
			each = otlpBacklog
		}
	}
	return int(max(min(int64(most), 1+behind/each, 1+memory/readerMemory), 1))
}
