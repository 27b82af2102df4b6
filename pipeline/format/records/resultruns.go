package records

import (
	"bytes"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file notes which records of a batch are results of another pipeline, so that a second stage can act on their
// headers. A window has many results in a row, so the headers are parsed only for the first of them.

// appendResultRuns appends the runs among some records of one partition, which are in offset order.
func appendResultRuns(runs []stream.ResultRun, records []*kgo.Record) []stream.ResultRun {
	var previous *kgo.Record // the last record of the last run
	for _, r := range records {
		if len(r.Headers) == 0 {
			continue
		}
		if previous != nil && continuesRun(previous, r) {
			runs[len(runs)-1].To++
			previous = r
		} else if run, isResult := runOf(r); isResult {
			runs = append(runs, run)
			previous = r
		}
	}
	return runs
}

// continuesRun reports whether a record directly follows a result, and is one of the same window and kind.
func continuesRun(previous, r *kgo.Record) bool {
	if r.Offset != previous.Offset+1 || !r.Timestamp.Equal(previous.Timestamp) {
		return false
	}
	return slices.EqualFunc(previous.Headers, r.Headers, func(a, b kgo.RecordHeader) bool {
		differsByGroup := a.Key == HeaderBackfill || a.Key == HeaderDigest
		return a.Key == b.Key && (differsByGroup || bytes.Equal(a.Value, b.Value))
	})
}

// runOf returns the run of a single record.
func runOf(r *kgo.Record) (run stream.ResultRun, isResult bool) {
	writer := headerOf(r, HeaderPipeline)
	if writer == nil {
		return run, false
	}
	closes, hasWindow := WindowEnd(r, string(writer))
	if _, _, _, isDeadLetter := Origin(r); !hasWindow || isDeadLetter {
		return run, false
	}
	run = stream.ResultRun{From: r.Offset, To: r.Offset + 1, Timestamp: r.Timestamp.UnixNano()}
	run.OfPartition = headerOf(r, HeaderShard) != nil
	if len(r.Value) == 0 {
		run.Start, run.End, run.Withdrawn = Withdrawn(r)
		return run, run.Withdrawn
	}
	run.Warnings = stream.ParseWarnings(string(headerOf(r, HeaderWarnings)))
	run.Rewrite = RewriteOf(r)
	head := HeadOf(r)
	window := stream.RecordedWindow{Time: head.Time, Size: head.WindowSize, ToMiddle: head.toMiddle(r), Closes: closes}
	isInRange := window.Size >= 0 && math.Abs(head.Middle(r))+window.Size/2 < furthest/1e3
	if head == (ResultHead{}) || !isInRange { // The timestamp stands in for fields that cannot be read.
		window = stream.RecordedWindow{Time: format.Seconds(run.Timestamp), Closes: closes}
	}
	run.Start, run.End = window.Bounds()
	run.IsSession = window.IsSession()
	return run, true
}
