package records

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the results that sink.time: start has dated by the start of their window. A sink can have results of
// both kinds, so each record says for itself which it is.

// HeaderMiddle is the header of results whose time is the start of their window. It has the middle, in ns since the
// epoch. The record's timestamp cannot serve for that, since it is limited by the clock, and brokers may replace it.
const HeaderMiddle = "aggrun-window-middle-ns"

// lineWithMiddle returns the value of a record whose rows have their own time. If it is a result in line protocol that
// is dated by its start, the line gets the middle as its timestamp. So a second stage computes the same from both kinds.
func lineWithMiddle(r *kgo.Record) []byte {
	middle := headerOf(r, HeaderMiddle)
	isLine := middle != nil && slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerGroups })
	if !isLine {
		return r.Value
	}
	timestampAt := bytes.LastIndexByte(r.Value, ' ') + 1
	return slices.Concat(r.Value[:timestampAt], middle)
}
