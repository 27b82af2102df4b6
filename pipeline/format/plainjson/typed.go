package plainjson

import (
	"strconv"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the fields of sink.types and sink.timestamps.

// appendTimestamps appends the bounds of a result's window, with their keys.
func appendTimestamps(dst []byte, r *stream.Result) []byte {
	dst = append(dst, `,"`+stream.StartField+`":"`...)
	dst = time.Unix(0, r.Start).UTC().AppendFormat(dst, time.RFC3339Nano)
	dst = append(dst, `","`+stream.EndField+`":"`...)
	dst = time.Unix(0, r.End).UTC().AppendFormat(dst, time.RFC3339Nano)
	return append(dst, '"')
}

func appendTypedGroup(dst []byte, v stream.GroupValue, typ stream.KeyType) []byte {
	if v == nil || v.Type() == stream.KeyText && typ == stream.KeyText {
		return v.AppendJSON(dst)
	}
	var room [format.ConversionRoom]byte
	return appendConverted(dst, stream.Convert(room[:0], v, typ))
}

func appendTypedResult(dst []byte, number float64, text []byte, typ stream.KeyType) []byte {
	var room [format.ConversionRoom]byte
	return appendConverted(dst, stream.ConvertResult(room[:0], number, text, typ))
}

func appendConverted(dst []byte, v stream.GroupValue) []byte {
	if v == nil {
		return append(dst, "null"...)
	}
	switch v.Type() {
	case stream.KeyInteger:
		return strconv.AppendInt(dst, v.Integer(), 10)
	case stream.KeyNumber:
		return format.AppendJSONNumber(dst, v.Number())
	case stream.KeyBoolean:
		return strconv.AppendBool(dst, v.Boolean())
	}
	return stream.AppendJSONString(dst, v.Text())
}
