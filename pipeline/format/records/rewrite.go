package records

import (
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the headers of records that replace or withdraw earlier results.

const (
	// HeaderRewrite says how a result relates to those that its sink had before: none, window, addition or overlap.
	// Ordinary results do not have it.
	HeaderRewrite = "aggrun-rewrite"
	// HeaderWithdrawn is the header of a tombstone that withdraws a result. It has the start and the end of the result's
	// window in ns since the epoch, with a slash between them.
	HeaderWithdrawn = "aggrun-withdrawn"
)

// RewriteOf returns the label of a result. The backfills of 0.5.0 and earlier wrote none, so their results may overlap
// any others.
func RewriteOf(r *kgo.Record) stream.Rewrite {
	label := headerOf(r, HeaderRewrite)
	if label == nil && BackfillMark(r) != nil {
		return stream.Overlaps
	}
	return stream.ParseRewrite(string(label))
}

// Withdrawn returns the window of the result that a record withdraws, in ns since the epoch. ok is false for any other
// record.
func Withdrawn(r *kgo.Record) (start, end int64, ok bool) {
	if len(r.Value) > 0 {
		return 0, 0, false
	}
	startText, endText, _ := strings.Cut(string(headerOf(r, HeaderWithdrawn)), "/")
	start, startErr := strconv.ParseInt(startText, 10, 64)
	end, endErr := strconv.ParseInt(endText, 10, 64)
	return start, end, startErr == nil && endErr == nil
}
