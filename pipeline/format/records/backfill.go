package records

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// HeaderBackfill is the header of results that a backfill wrote. They are not in the order of their
// windows, and may replace earlier results.
const HeaderBackfill = "aggrun-backfill"

// BackfillMark returns the value of HeaderBackfill, or nil if a record has none.
func BackfillMark(r *kgo.Record) []byte {
	for _, h := range r.Headers {
		if h.Key == HeaderBackfill {
			return h.Value
		}
	}
	return nil
}

// HeaderUpdatesTopic is the header of a result or a tombstone that a backfill has written to a sink, if the pipeline has
// updates. It names the updates topic, which has the same version or a later one. A reader of both topics can leave the
// record to its twin there, because only that one is in order with the revisions.
const HeaderUpdatesTopic = "aggrun-updates-topic"

// UpdatesTopicOf returns the value of HeaderUpdatesTopic, or "".
func UpdatesTopicOf(r *kgo.Record) string { return string(headerOf(r, HeaderUpdatesTopic)) }

// HeaderSuperseded is the header of a tombstone whose row another record takes care of. A reader that keeps one row for
// each window and group, across partitions and keys, has to ignore such a tombstone. Its value says why.
const HeaderSuperseded = "aggrun-superseded"

// The values of HeaderSuperseded.
const (
	// SupersededKey means that the result has no groups, and that its window now has a result under another key.
	SupersededKey = "key"
	// SupersededPartition means that the key has moved, and that its present partition has a tombstone too.
	SupersededPartition = "partition"
)

// Supersede adds HeaderSuperseded to a tombstone, unless it has that header.
func Supersede(tombstone *kgo.Record, why string) {
	if !IsSuperseded(tombstone) {
		tombstone.Headers = append(slices.Clip(tombstone.Headers), kgo.RecordHeader{Key: HeaderSuperseded, Value: []byte(why)})
	}
}

// IsSuperseded reports whether a tombstone has HeaderSuperseded.
func IsSuperseded(r *kgo.Record) bool { return headerOf(r, HeaderSuperseded) != nil }
