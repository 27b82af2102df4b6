package avro

import (
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the fields of sink.types and sink.timestamps. Each is a union of null and one type, with the default
// null. A timestamp is never null, but a reader with the new schema would otherwise date all older results to 1970.

// branchTyped is the second branch of such a union, as a body encodes it.
const branchTyped = 1 << 1

// withType returns a field with the type that sink.types gives it, if any.
func withType(f avroField, types map[string]stream.KeyType) avroField {
	for _, t := range groupTypes {
		if t.key == types[f.Name] {
			f.Type = []string{"null", t.name}
			f.Default = json.RawMessage("null")
		}
	}
	return f
}

func timestampFields() []avroField {
	union := []any{"null", json.RawMessage(`{"type":"long","logicalType":"timestamp-millis"}`)}
	return []avroField{
		{Name: stream.StartField, Type: union, Default: json.RawMessage("null"), Doc: "start of the window"},
		{Name: stream.EndField, Type: union, Default: json.RawMessage("null"), Doc: "end of the window"},
	}
}

// appendTimestamp appends a time in ns since the epoch, rounded down to a millisecond.
func appendTimestamp(dst []byte, ns int64) []byte {
	return binary.AppendVarint(append(dst, branchTyped), time.Unix(0, ns).UnixMilli())
}

func appendTypedGroup(dst []byte, v stream.GroupValue, typ stream.KeyType) []byte {
	var room [format.ConversionRoom]byte
	return appendConverted(dst, stream.Convert(room[:0], v, typ))
}

func appendTypedResult(dst []byte, number float64, text []byte, typ stream.KeyType) []byte {
	var room [format.ConversionRoom]byte
	return appendConverted(dst, stream.ConvertResult(room[:0], number, text, typ))
}

func appendConverted(dst []byte, v stream.GroupValue) []byte {
	if v == nil {
		return append(dst, branchNull)
	}
	return appendAs(append(dst, branchTyped), v.Type(), v)
}
