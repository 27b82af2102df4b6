package records

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the results that sink.time: start has dated by the start of their window. A sink can have results of
// both kinds, so each record says for itself which it is.

// HeaderMiddle is the header of results whose time is the start of their window. It has the middle, in ns since the
// epoch. The record's timestamp cannot serve for that, since it is limited by the clock, and brokers may replace it.
const HeaderMiddle = "aggrun-window-middle-ns"

// MiddleOf returns the value of HeaderMiddle. If a result has none, its own time is the middle.
func MiddleOf(r *kgo.Record) (ns int64, timeIsStart bool) {
	text := headerOf(r, HeaderMiddle)
	if text == nil {
		return 0, false
	}
	ns, err := strconv.ParseInt(string(text), 10, 64)
	return ns, err == nil
}

// lineWithMiddle returns the value of a record whose rows have their own time. If it is a result in line protocol that
// is dated by its start, the line gets the middle as its timestamp. So a second stage computes the same from both kinds.
func lineWithMiddle(r *kgo.Record) []byte {
	middle, timeIsStart := MiddleOf(r)
	isLine := timeIsStart && slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerGroups })
	if !isLine {
		return r.Value
	}
	timestampAt := bytes.LastIndexByte(r.Value, ' ') + 1
	return strconv.AppendInt(slices.Clip(r.Value[:timestampAt]), middle, 10) // The limited capacity forces a copy.
}
