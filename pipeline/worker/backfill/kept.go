package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file gives a warning to a result that having or top now leaves out, and that --withdraw has to keep because its
// window has rejected records (package decision). The last record of the result is written again, with the same value and
// the warning, so that an outdated winner does not look exact.

// headerKept is the header of such a copy. It lists the warnings that the result did not have when it was computed.
const headerKept = "aggrun-kept"

// addedWarningsOf returns the warnings in the headerKept of a record.
func addedWarningsOf(r *kgo.Record) stream.Warnings {
	for _, h := range r.Headers {
		if h.Key == headerKept {
			return stream.ParseWarnings(string(h.Value))
		}
	}
	return 0
}

// copyWithWarnings returns such a copy of a record with the provenance last. It has the warnings for some rejections too.
func copyWithWarnings(record *kgo.Record, last provenance, rejections stream.Warnings) *kgo.Record {
	missing := rejections &^ last.warnings
	own := []kgo.RecordHeader{
		last.header(),
		{Key: records.HeaderRewrite, Value: []byte(stream.RewritesWindow.String())},
		{Key: records.HeaderWarnings, Value: []byte((last.warnings | missing).String())},
		{Key: headerKept, Value: []byte((last.addedWarnings | missing).String())},
	}
	copied := records.Clone(record)
	copied.Headers = slices.DeleteFunc(copied.Headers, func(h kgo.RecordHeader) bool {
		isReplaced := slices.ContainsFunc(own, func(other kgo.RecordHeader) bool { return other.Key == h.Key })
		return isReplaced || h.Key == headerOthers || h.Key == records.HeaderWritten || h.Key == records.HeaderUpdatesTopic
	})
	copied.Headers = append(copied.Headers, own...)
	return copied
}
