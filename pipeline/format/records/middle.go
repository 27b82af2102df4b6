package records

import (
	"bytes"
	"slices"

	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the results that sink.time has dated by the start or the end of their window. A sink can have results
// of all three kinds, so each record says for itself which it is.

// HeaderMiddle is the header of results whose time is the start or the end of their window. It has the middle, in ns
// since the epoch. The record's timestamp cannot serve for that, since it is limited by the clock, and brokers may
// replace it.
const HeaderMiddle = "aggrun-window-middle-ns"

// HeaderTime is the header of results whose time is the end of their window, and has the value "end". A result that has
// only HeaderMiddle is dated by its start.
const HeaderTime = "aggrun-time"

// SinkTimeOf returns the sink.time under which a result was written. It is never empty.
func SinkTimeOf(r *kgo.Record) spec.SinkTime {
	switch {
	case string(headerOf(r, HeaderTime)) == string(spec.SinkTimeEnd):
		return spec.SinkTimeEnd
	case headerOf(r, HeaderMiddle) != nil:
		return spec.SinkTimeStart
	}
	return spec.SinkTimeMiddle
}

// Middle returns the middle of the window of a result that begins with h, in seconds.
func (h ResultHead) Middle(r *kgo.Record) float64 { return h.Time + h.toMiddle(r) }

func (h ResultHead) toMiddle(r *kgo.Record) float64 {
	switch SinkTimeOf(r) {
	case spec.SinkTimeStart:
		return h.WindowSize / 2
	case spec.SinkTimeEnd:
		return -h.WindowSize / 2
	}
	return 0
}

// lineWithMiddle returns the value of a record whose rows have their own time. If it is a result in line protocol that
// is dated by its start or end, the line gets the middle as its timestamp. So a second stage computes the same from all kinds.
func lineWithMiddle(r *kgo.Record) []byte {
	middle := headerOf(r, HeaderMiddle)
	isLine := middle != nil && slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerGroups })
	if !isLine {
		return r.Value
	}
	timestampAt := bytes.LastIndexByte(r.Value, ' ') + 1
	return slices.Concat(r.Value[:timestampAt], middle)
}
