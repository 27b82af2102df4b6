package backfill

import (
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file tells a backfill with --overwrite which stored results it would write just as they are. If late records have
// changed 87 of a month's 8,861 results, the others stay, and their rows in an exported table do not become revised.
//
// The bytes are compared rather than the values, so that a backfill still gives old results a new format or schema.

// hashOfRecord returns a hash of a result's record, without the headers that say who has computed it and when.
func hashOfRecord(r *kgo.Record) uint64 {
	sum := maphash.Bytes(idSeed, r.Value)
	for _, h := range r.Headers {
		switch h.Key {
		case records.HeaderBackfill, records.HeaderRewrite, records.HeaderWritten, records.HeaderUpdatesTopic, headerTopics, headerOthers:
		default:
			sum += maphash.Comparable(idSeed, [2]string{h.Key, string(h.Value)})
		}
	}
	return sum
}

// mayStay reports whether the last version of a result can stay if its record is right. It cannot if a later stage would
// draw a wrong conclusion from it. hasOthers says that the sink has further versions of the result.
func (p provenance) mayStay(hasOthers bool) bool {
	switch {
	case p.Partition == noPartition: // Only a new version settles which one is the last.
		return false
	case p.label == stream.Unlabelled: // A worker's ordinary result replaces nothing, so all versions would count.
		return !hasOthers
	case p.label == stream.RewritesWindow: // A later stage would take the older results of its window for leftovers.
		return false
	case p.label == stream.Overlaps: // A later stage would keep the warning stage-rewritten.
		return false
	default:
		return true
	}
}
