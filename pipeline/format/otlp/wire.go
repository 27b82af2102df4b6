package otlp

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// This file reads the fields of messages, and checks those that no row needs. The numbers of fields are
// those of metrics.proto, resource.proto and common.proto in open-telemetry/opentelemetry-proto.

// The wire types. A tag is a field's number<<3 with one of them.
const (
	varint    = uint64(protowire.VarintType)
	fixed64   = uint64(protowire.Fixed64Type)
	delimited = uint64(protowire.BytesType)
	fixed32   = uint64(protowire.Fixed32Type)
)

// fields walks through the fields of a message. It has places and not slices, which are slower to store.
type fields struct {
	message []byte
	tag     uint64
	bits    uint64 // of a number
	start   int    // where the field begins
	from    int    // where its bytes begin, if it is delimited
	end     int
}

// next moves to the next field. It reports false at the end, and at what it cannot read.
func (f *fields) next() bool {
	b, i := f.message, f.end
	if i+1 >= len(b) {
		return false
	}
	if tag := uint64(b[i]); tag < 0x80 && tag >= 1<<3 {
		f.tag, f.start = tag, i
		if n := int(b[i+1]); tag&7 == delimited && n < 0x80 && i+2+n <= len(b) {
			f.from, f.end = i+2, i+2+n
			return true
		}
		if tag&7 == fixed64 && i+9 <= len(b) {
			f.bits, f.end = binary.LittleEndian.Uint64(b[i+1:]), i+9
			return true
		}
	}
	return f.nextAny()
}

// nextAny is next for any field but a group, which no exporter writes.
func (f *fields) nextAny() bool {
	tag, n := protowire.ConsumeVarint(f.message[f.end:])
	if n < 0 || tag>>3 < uint64(protowire.MinValidNumber) || tag>>3 > uint64(protowire.MaxValidNumber) {
		return false
	}
	at, rest := f.end+n, f.message[f.end+n:]
	switch tag & 7 {
	case varint:
		f.bits, n = protowire.ConsumeVarint(rest)
	case fixed64:
		f.bits, n = protowire.ConsumeFixed64(rest)
	case fixed32:
		_, n = protowire.ConsumeFixed32(rest)
	case delimited:
		rest, n = protowire.ConsumeBytes(rest)
		f.from = at + n - len(rest)
	default:
		return false
	}
	if n < 0 {
		return false
	}
	f.tag, f.start, f.end = tag, f.end, at+n
	return true
}

// bytes returns the content of a delimited field. It is not nil.
func (f *fields) bytes() []byte { return f.message[f.from:f.end] }

// complete reports whether next has stopped at the end.
func (f *fields) complete() bool { return f.end == len(f.message) }

// kind is what a delimited field holds: a type of message, or packed numbers.
type kind uint8

// The kinds. Those from resourceMetrics on lead to data points, and those from numberPoint on are such.
const (
	opaque kind = iota // a string, bytes, or a field that is not known
	packedFixed
	packedVarints
	flat // a message with nothing but numbers and strings
	anyValue
	arrayValue
	keyValueList
	keyValue
	resource
	scope
	exemplar
	buckets
	metricsData
	resourceMetrics
	scopeMetrics
	metric
	gauge
	sum
	histogram
	exponential
	summary
	numberPoint
	histogramPoint
	exponentialPoint
	summaryPoint
)

// kinds has the kinds of the fields of each message, by their numbers.
var kinds = [...][16]kind{
	anyValue:         {5: arrayValue, 6: keyValueList},
	arrayValue:       {1: anyValue},
	keyValueList:     {1: keyValue},
	keyValue:         {2: anyValue},
	resource:         {1: keyValue, 3: flat},
	scope:            {3: keyValue},
	exemplar:         {7: keyValue},
	buckets:          {2: packedVarints},
	metricsData:      {1: resourceMetrics},
	resourceMetrics:  {1: resource, 2: scopeMetrics},
	scopeMetrics:     {1: scope, 2: metric},
	metric:           {5: gauge, 7: sum, 9: histogram, 10: exponential, 11: summary, 12: keyValue},
	gauge:            {1: numberPoint},
	sum:              {1: numberPoint},
	histogram:        {1: histogramPoint},
	exponential:      {1: exponentialPoint},
	summary:          {1: summaryPoint},
	numberPoint:      {5: exemplar, 7: keyValue},
	histogramPoint:   {6: packedFixed, 7: packedFixed, 8: exemplar, 9: keyValue},
	exponentialPoint: {1: keyValue, 8: buckets, 9: buckets, 11: exemplar},
	summaryPoint:     {6: flat, 7: keyValue},
}

// kindIn returns the kind of the current field, in a message of some kind.
func (f *fields) kindIn(of kind) kind {
	if f.tag&7 != delimited || f.tag>>3 >= 16 {
		return opaque
	}
	return kinds[of][f.tag>>3]
}

// How deep messages lie. The record is 1.
const (
	resourceDepth = 3 // and a scope
	metricDepth   = 4
	pointDepth    = 6
	maxDepth      = 100 // attributes get about 30 levels of it
)

// valid reports whether the bytes of a field at some depth are of their kind.
func valid(b []byte, of kind, depth int) bool {
	switch of {
	case opaque:
		return true
	case packedFixed:
		return len(b)%8 == 0
	case packedVarints:
		return validVarints(b)
	}
	f := fields{message: b}
	for depth <= maxDepth && f.next() {
		if inner := f.kindIn(of); inner != opaque && !valid(f.bytes(), inner, depth+1) {
			return false
		}
	}
	return depth <= maxDepth && f.complete()
}

func validVarints(b []byte) bool {
	for len(b) > 0 {
		_, n := protowire.ConsumeVarint(b)
		if n < 0 {
			return false
		}
		b = b[n:]
	}
	return true
}
