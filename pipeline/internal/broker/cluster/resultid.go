package cluster

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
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

// IsSession reports whether a result closes after its window has ended, as only a session does.
func IsSession(r *kgo.Record) bool {
	const rounding = 1e-4 // s, of the doubles
	middle, size := WindowOf(r)
	return float64(Closes(r, middle, size))/1e9 > middle+size/2+rounding
}

// WindowOf returns the middle and the size of a result's window, s, or zeros.
func WindowOf(r *kgo.Record) (middle, size float64) {
	at, size := timeAndSize(r)
	return MiddleFrom(r, at, size), size
}

// TimeIsStart reports whether a result was written under sink.time: start.
func TimeIsStart(r *kgo.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderMiddle })
}

// MiddleFrom returns the middle of a result's window, given its fields time and window_size. All are in seconds.
func MiddleFrom(r *kgo.Record, at, size float64) float64 {
	if TimeIsStart(r) {
		return at + size/2
	}
	return at
}

// timeAndSize returns the fields time and window_size of a result, s, or zeros. Results of aggrun and of
// kafka-aggregator begin with these two, so the rest is not decoded.
func timeAndSize(r *kgo.Record) (at, size float64) {
	_, body, err := codec.Header(r.Value)
	if err != nil {
		text, _ := records.PlainResult(r)
		return numberAfter(text, `"time"`), numberAfter(text, `"window_size"`)
	}
	if len(body) < 16 {
		return 0, 0
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(body)), math.Float64frombits(binary.LittleEndian.Uint64(body[8:]))
}

// CountOf returns the field count of a result, or 0. It follows the two fields that WindowOf reads.
func CountOf(r *kgo.Record) int64 {
	_, body, err := codec.Header(r.Value)
	if err != nil {
		text, _ := records.PlainResult(r)
		return int64(numberAfter(text, `"count"`))
	}
	if len(body) < 16 {
		return 0
	}
	count, _ := binary.Varint(body[16:]) // Avro writes a long as Go writes a varint
	return count
}

// numberAfter returns the number after the first occurrence of a key in JSON, or 0.
func numberAfter(text []byte, key string) float64 {
	_, rest, _ := bytes.Cut(text, []byte(key))
	n, _ := strconv.ParseFloat(string(bytes.Trim(rest[:max(0, bytes.IndexAny(rest, ",}"))], ": \t\r\n")), 64)
	return n
}
