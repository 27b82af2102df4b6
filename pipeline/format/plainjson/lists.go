package plainjson

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the aggregates that are lists, and the results of [:].

// appendArray appends numbers as an array, or null if there are none. An element without a value is null.
func appendArray(dst []byte, values []float64) []byte {
	if len(values) == 0 {
		return append(dst, "null"...)
	}
	separator := byte('[')
	for _, v := range values {
		dst = format.AppendJSONNumber(append(dst, separator), v)
		separator = ','
	}
	return append(dst, ']')
}

// appendList appends items as an array, or null if there are none. typ is their type in sink.types, or 0.
func appendList(dst []byte, items []functions.Item, typ stream.KeyType) []byte {
	if items == nil {
		return append(dst, "null"...)
	}
	dst = append(dst, '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		switch {
		case typ != 0:
			dst = appendTypedResult(dst, item.Number, item.Text, typ)
		case item.Text != nil:
			dst = stream.AppendJSONString(dst, item.Text)
		default:
			dst = format.AppendJSONNumber(dst, item.Number)
		}
	}
	return append(dst, ']')
}
