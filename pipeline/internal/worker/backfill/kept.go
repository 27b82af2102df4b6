package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file gives a warning to the results that having or top now leaves out, and that --withdraw has to keep because their
// window has rejected records (rejected.go).
//
// Say that A has won an hour, and that late records put B ahead. One of them is bad, so B is written with bad-records, and
// A stays. The hour then has two winners, and the outdated one must not be the one that looks exact. So the last record of A
// is written again, with the same value and the warning.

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

// marksKeptResults reports whether the run writes such copies. A pipeline with updates needs none, because it can only have a
// having that no late record makes false.
func (j *Job) marksKeptResults() bool {
	return j.request.Withdraw && planner.Open(j.Plan).LeavesOutResults() && !j.Plan.Spec.Updates.Enabled()
}

// noteKept is called for each version of a result that is kept for rejected records, in the order of their offsets.
func (s *settlement) noteKept(id resultID, record *kgo.Record, r *stream.Result) {
	last := s.inSink.of(id)
	missing := s.rejectionsIn(r) &^ last.warnings
	mayBeLast := record.Partition == last.Partition || last.Partition == noPartition
	if missing == 0 || !mayBeLast {
		return
	}
	own := []kgo.RecordHeader{
		last.header(),
		{Key: records.HeaderRewrite, Value: []byte(stream.RewritesWindow.String())},
		{Key: records.HeaderWarnings, Value: []byte((last.warnings | missing).String())},
		{Key: headerKept, Value: []byte((last.addedWarnings | missing).String())},
	}
	copied := records.Clone(record)
	copied.Headers = slices.DeleteFunc(copied.Headers, func(h kgo.RecordHeader) bool {
		isReplaced := slices.ContainsFunc(own, func(other kgo.RecordHeader) bool { return other.Key == h.Key })
		return isReplaced || h.Key == records.HeaderWritten || h.Key == records.HeaderUpdatesTopic
	})
	copied.Headers = append(copied.Headers, own...)
	s.copies[id] = &withdrawal{inSink: []*kgo.Record{copied}}
}
