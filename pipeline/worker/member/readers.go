package member

import "github.com/aggrun/aggrun/spec"

// This file decides how many readers a membership may start for a backlog of unread records. A reader is a Kafka client
// and a goroutine that fetches and decodes some of the partitions, for the one goroutine that aggregates them all.

const (
	// usualReaders is enough for formats that are decoded as fast as they are aggregated. A client has one fetch under
	// way to a broker, and decodes the answer before it asks for more. With two, one asks while the other decodes.
	usualReaders = 2
	// maxReaders is as many as the one goroutine that aggregates can keep busy.
	maxReaders = 16

	// readerMemory is how many bytes of Go's memory limit allow one more reader. The reader's fetches, its chunks of
	// decoded rows and the series that it remembers can take half of that. The rest is for windows.
	readerMemory = littleMemory
	// chunksPerReader is how many chunks the membership gets for each reader beyond the usual ones.
	chunksPerReader = 2
)

// How many unread records make one more reader worthwhile.
const (
	backlog     = 50_000
	otlpBacklog = 500 // A record of OTLP often has thousands of data points.
)

// readersFor returns how many readers a membership may have, which is at least 1. unread is the number of records that
// it has to catch up with, and memoryLimit is its part of Go's memory limit in bytes. A reader is started only if it also gets a
// partition.
//
// For example, 5,000 unread OTLP records would be worth 11 readers. With 8 cores they get 8, or 3 within 256 MiB.
func readersFor(sources []spec.Source, unread int64, cores int, memoryLimit int64) int {
	byFormat := usualReaders
	recordsPerReader := int64(backlog)
	for _, source := range sources {
		if source.Format.Schemaless() { // For JSON, OTLP and line protocol, decoding is most of the work.
			byFormat = min(max(cores, usualReaders), maxReaders)
		}
		if source.Format == spec.FormatOTLP {
			recordsPerReader = otlpBacklog
		}
	}
	byBacklog := 1 + unread/recordsPerReader
	byMemory := 1 + memoryLimit/readerMemory
	readers := min(int64(byFormat), byBacklog, byMemory)
	return int(max(readers, 1))
}
