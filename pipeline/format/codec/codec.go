// Package codec decodes Avro and plain JSON records into columns, and encodes results in these two formats. It is a
// thin public API over the packages below pipeline/format, which have the implementation.
//
// To decode Avro in Confluent's wire format, split the record's value with Header, and compile a Decoder for the writer
// schema with CompileDecoder:
//
//	value -> Header -> schema id, body -> Decoder.Decode -> a row of a pipeline.Batch
//	pipeline.Result -> Encoder.Append -> value
//
// JSONDecoder and JSONEncoder do the same for plain JSON.
package codec

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// Schemas, and their fields.
type (
	// Schema is a parsed writer schema. It is immutable.
	Schema = format.Schema
	// FieldInfo describes one field of a schema.
	FieldInfo = format.FieldInfo
	// Forms is a set of forms.
	Forms = format.Forms
)

// The limits of schemas and records.
const (
	MaxSchema  = format.MaxSchema // bytes of text, including references
	MaxFields  = format.MaxFields // in all records of a schema together
	MaxLevels  = format.MaxLevels // of nested type definitions
	MaxValue   = format.MaxValue  // bytes of a record's value
	MaxObjects = format.MaxRows   // in one record
)

// ErrNothing is the error of a record that has null where its fields should be. Nothing is wrong with it.
var ErrNothing = format.ErrNothing

// Header splits a value in Confluent's wire format into the id of its writer schema and its body.
func Header(value []byte) (id int32, body []byte, err error) { return format.Header(value) }

// BodyOf is a faster Header for a value that probably has a certain id. ok is false if it has not.
func BodyOf(value []byte, id int32) (body []byte, ok bool) { return format.BodyOf(value, id) }

// AppendHeader appends the wire format's header for a schema id.
func AppendHeader(dst []byte, id int32) []byte { return format.AppendHeader(dst, id) }

// TimeOfNumber returns the event time that a number in a unit (s, ms, us or ns) stands for, in ns.
func TimeOfNumber(v float64, unit string) (int64, error) { return format.TimeOfNumber(v, unit) }

// TimeOfText returns the event time that a string stands for, in ns; nil has none.
func TimeOfText(text []byte) (int64, error) { return format.TimeOfText(text) }

// TimeOfValue returns the event time that a group value stands for, in ns. A number is in a unit.
func TimeOfValue(of stream.GroupValue, unit string) (int64, error) {
	return format.Clock{Tick: format.Ticks[unit]}.OfValue(of)
}
