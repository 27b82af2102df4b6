package records

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has what the records of an updates topic have beyond those of a sink. Encoders get window_status as one
// more aggregate, so each format writes it as it writes strings.

// HeaderDigest is the header of final and revised results. It has a hash of their values, in hexadecimal digits.
const HeaderDigest = "aggrun-digest"

// Digest returns the value of HeaderDigest, or 0 if a record has none.
func Digest(r *kgo.Record) uint64 {
	digest, _ := strconv.ParseUint(string(headerOf(r, HeaderDigest)), 16, 64)
	return digest
}

// HeaderWritten is the header of all records in an updates topic, and of those that a backfill writes to a sink. It has
// the time on the writer's clock, in ns since the epoch. Nothing else shows whether a backfill that has run without
// updates came before or after a revision, since a Kafka timestamp is the middle of the window.
const HeaderWritten = "aggrun-written-ns"

// Written returns HeaderWritten for a time.
func Written(now int64) kgo.RecordHeader {
	return kgo.RecordHeader{Key: HeaderWritten, Value: strconv.AppendInt(nil, now, 10)}
}

// WrittenAt returns the value of HeaderWritten, or 0 if a record has none.
func WrittenAt(r *kgo.Record) int64 {
	text := headerOf(r, HeaderWritten)
	if text == nil {
		return 0
	}
	at, _ := strconv.ParseInt(string(text), 10, 64)
	return at
}

// outputIn returns what the records of a topic have, given what those of sinks have.
func (s *Serde) outputIn(topic string, out stream.Output) stream.Output {
	if s.plan.WritesUpdates(topic) {
		out.Aggregates = append(slices.Clip(out.Aggregates), stream.Aggregate{Name: stream.StatusField, Text: "partial, final or revised", Strings: true})
	}
	return out
}

// withStatus returns a result as its encoder takes it. That is valid until the next call.
func (o *Outgoing) withStatus(r *stream.Result) *stream.Result {
	if r.Status == 0 {
		return r
	}
	numbers, texts := append(o.version.Aggregates[:0], r.Aggregates...), append(o.version.Strings[:0], r.Strings...)
	texts = append(texts, make([][]byte, len(numbers)-len(texts))...)
	o.version = *r
	o.version.Aggregates, o.version.Strings = append(numbers, math.NaN()), append(texts, []byte(r.Status.String()))
	return &o.version
}

// markVersion completes the record of a result with a status.
func (o *Outgoing) markVersion(record *kgo.Record, r *stream.Result) {
	switch r.Status {
	case stream.Partial:
		record.Timestamp = time.Unix(0, PartialTimestamp(r, o.now))
	case stream.Final, stream.Revised:
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: HeaderDigest, Value: strconv.AppendUint(nil, r.Digest, 16)})
	}
}

// PartialTimestamp is the middle of a window, but at most the clock: brokers refuse the middle of an open day.
func PartialTimestamp(r *stream.Result, now int64) int64 { return min(windowMiddle(r), now) }
