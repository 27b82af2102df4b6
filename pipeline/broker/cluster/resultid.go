package cluster

import (
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file reads which result a record in a sink is. It needs no registry.

// WriterOf returns the id of the pipeline that wrote a record, or "" if another program did.
func WriterOf(r *kgo.Record) (id string) {
	for _, h := range r.Headers {
		if h.Key == records.HeaderPipeline {
			id = string(h.Value)
		}
	}
	return id
}

// IsResult reports whether aggrun has written a record as a result or as its tombstone.
func IsResult(r *kgo.Record) bool {
	_, hasWindow := records.WindowEnd(r, WriterOf(r))
	if !hasWindow {
		return false
	}
	_, _, _, isDeadLetter := records.Origin(r) // A dead letter has the headers of its original.
	return !isDeadLetter
}

// ResultIDOf returns the id of the result in a record. The timestamp stands in only for a window that
// the record does not tell, since brokers may replace it.
func ResultIDOf(r *kgo.Record) stream.ResultID {
	middle, size := WindowOf(r)
	if middle == 0 && size == 0 {
		middle = float64(r.Timestamp.UnixMilli()) / 1e3
	}
	return stream.NewResultID(r.Topic, string(r.Key), Closes(r, middle, size), size)
}

// Closes returns when the window of a result closes, ns, to a millisecond. Only aggrun has a header for that.
// In the results of other programs it follows from the window's middle and size, s.
func Closes(r *kgo.Record, middle, size float64) int64 {
	if end, told := records.WindowEnd(r, WriterOf(r)); told {
		return end
	}
	return int64(math.Round((middle+size/2)*1e3)) * int64(time.Millisecond)
}

// RecordedWindowOf returns what a result or a tombstone says about its window.
func RecordedWindowOf(r *kgo.Record) stream.RecordedWindow {
	middle, size := WindowOf(r)
	return stream.RecordedWindow{Time: middle, Size: size, Closes: Closes(r, middle, size)}
}

// BoundsOf returns the start and the end of a result's window as its tombstone and its exported row have them, in ns.
func BoundsOf(r *kgo.Record) (start, end int64) {
	if start, end, ok := records.Withdrawn(r); ok {
		return start, end
	}
	return RecordedWindowOf(r).StoredBounds()
}

// WindowOf returns the middle and the size of a result's window, s, or zeros. For a tombstone, it returns those of the
// withdrawn result.
func WindowOf(r *kgo.Record) (middle, size float64) {
	if start, end, ok := records.Withdrawn(r); ok {
		return float64(start+(end-start)/2) / 1e9, float64(end-start) / 1e9
	}
	head := records.HeadOf(r)
	return head.Middle(r), head.WindowSize
}

// CountOf returns the field count of a result, or 0.
func CountOf(r *kgo.Record) int64 { return records.HeadOf(r).Count }

// WarningsOf returns the warnings that a result carries.
func WarningsOf(r *kgo.Record) stream.Warnings {
	return stream.ParseWarnings(strings.Join(records.WarningsOf(r), ","))
}
