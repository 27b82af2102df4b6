// Package influx reads and writes the InfluxDB line protocol, as Telegraf uses it:
//
//	cpu,host=a idle=80,cores=4i 1798135200000000000
//
// A record can hold any number of lines, and each line becomes a row. A spec refers to tags and fields by their names,
// and if a tag and a field have the same name, the field wins. The measurement and the timestamp of the line are called
// $measurement and $time, and the name tags stands for an object with all tags.
//
// To decode a record, lines.go splits it into lines, line.go parses a line, and decode.go stores its values in the
// columns. There are two fast paths: usual.go parses lines without escapes, and series.go parses and stores the line of
// a series that it has seen before.
//
// The encoder writes each result as one line, with the values of its group as tags and everything else as fields
// (encode.go).
package influx

import (
	"bytes"
	"strconv"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// allTags is the name of the object that has the tags.
const allTags = "tags"

// Records implements format.Schemaless.
type Records struct{}

// Body implements format.Schemaless.
func (Records) Body(value []byte) ([]byte, error) {
	if len(value) > format.MaxValue {
		return nil, format.SizeError(len(value))
	}
	return bytes.TrimPrefix(value, format.ByteOrderMark), nil
}

// NewDecoder implements format.Schemaless.
func (Records) NewDecoder(r format.Request) (format.Decoder, error) {
	for _, c := range r.Columns {
		if err := format.CheckTime(c); err != nil {
			return nil, err
		}
	}
	return newDecoder(r), nil
}

// Show implements format.Schemaless.
func (Records) Show(body []byte) (objects [][]byte) {
	var l line
	for text, rest := nextLine(body); text != nil && len(objects) < maxLines; text, rest = nextLine(rest) {
		if l.read(text) == nil {
			objects = append(objects, l.appendJSON(nil))
		}
	}
	return objects
}

// Recognize reports whether the first line of a value is valid.
func Recognize(value []byte) bool {
	text, _ := nextLine(bytes.TrimPrefix(value, format.ByteOrderMark))
	return text != nil && utf8.Valid(text) && new(line).read(text) == nil
}

// appendJSON appends the line as an object.
func (l *line) appendJSON(dst []byte) []byte {
	dst = stream.AppendJSONString(append(dst, `{"`+spec.Measurement+`":`...), l.measurement)
	if l.timed {
		dst = strconv.AppendInt(append(dst, `,"`+spec.OwnTime+`":`...), l.time, 10)
	}
	dst = appendMembers(append(dst, `,"`+allTags+`":{`...), l.entries[:l.tags])
	return append(appendMembers(append(dst, "},"...), l.entries), '}')
}

func appendMembers(dst []byte, entries []entry) []byte {
	for i := range entries {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = entries[i].appendJSON(append(stream.AppendJSONString(dst, entries[i].key), ':'))
	}
	return dst
}

// appendJSON appends the value.
func (e *entry) appendJSON(dst []byte) []byte {
	switch e.kind {
	case lineprotocol.Unknown:
		return append(dst, "null"...)
	case lineprotocol.Float:
		return format.AppendJSONNumber(dst, e.number)
	case lineprotocol.Int:
		return strconv.AppendInt(dst, e.whole, 10)
	case lineprotocol.Uint:
		return strconv.AppendUint(dst, uint64(e.whole), 10)
	case lineprotocol.Bool:
		return strconv.AppendBool(dst, e.whole == 1)
	}
	return stream.AppendJSONString(dst, e.text)
}
