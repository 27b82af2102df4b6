package avro

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the aggregates that are lists. Such a field is a union of null and an array, whatever sink.nulls
// says. Its items are never null. They have the type in sink.types, or else they are doubles, strings or a union of both.
//
// It also writes the results of [:]. These are bare arrays of doubles, because Telegraf silently drops an array that is in
// a union. An empty array stands for null, and NaN for an element without a value.

// listField returns the field of a list. typ is its type in sink.types, or 0.
func listField(a stream.Aggregate, typ stream.KeyType) avroField {
	var items any = "double"
	switch {
	case typ != 0:
		items = nameOfType(typ)
	case a.Strings && a.Numbers:
		items = []string{"double", "string"}
	case a.Strings:
		items = "string"
	}
	return avroField{Name: a.Name, Type: []any{"null", arrayOf(items)}, Default: json.RawMessage("null"), Doc: a.Text, Units: a.Units}
}

// arrayOf returns the JSON of an array type.
func arrayOf(items any) any {
	return struct {
		Type  string `json:"type"`
		Items any    `json:"items"`
	}{"array", items}
}

// appendArray appends a result of [:], which is nil if it is null.
func appendArray(dst []byte, values []float64) []byte {
	if len(values) > 0 {
		dst = binary.AppendVarint(dst, int64(len(values)))
		dst = appendDoubles(slices.Grow(dst, 8*len(values)+1), values)
	}
	return append(dst, 0) // An empty block ends the array.
}

func nameOfType(typ stream.KeyType) string {
	for _, t := range groupTypes {
		if t.key == typ {
			return t.name
		}
	}
	return ""
}

// appendList appends the value of a field that listField describes.
func appendList(dst []byte, items []functions.Item, a stream.Aggregate, typ stream.KeyType) []byte {
	if items == nil {
		return append(dst, branchNull)
	}
	const branchArray = 1
	dst = binary.AppendVarint(dst, branchArray)
	dst = binary.AppendVarint(dst, int64(len(items)))
	for _, item := range items {
		if typ == 0 {
			dst = appendItem(dst, item, a)
			continue
		}
		var room [format.ConversionRoom]byte
		dst = appendAs(dst, typ, stream.ConvertResult(room[:0], item.Number, item.Text, typ))
	}
	return append(dst, 0) // An empty block ends the array.
}

// appendItem appends an item of a list that has no type in sink.types.
func appendItem(dst []byte, item functions.Item, a stream.Aggregate) []byte {
	const doubleOfBoth, stringOfBoth = 0, 1
	isUnion := a.Strings && a.Numbers
	if item.Text == nil {
		format.CheckResult("numbers", a.Numbers || !a.Strings, 1, 0)
		if isUnion {
			dst = binary.AppendVarint(dst, doubleOfBoth)
		}
		return appendDouble(dst, item.Number)
	}
	format.CheckResult("strings", a.Strings, 1, 0)
	if isUnion {
		dst = binary.AppendVarint(dst, stringOfBoth)
	}
	dst = binary.AppendVarint(dst, int64(len(item.Text)))
	return append(dst, item.Text...)
}
