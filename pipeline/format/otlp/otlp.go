// Package otlp decodes OpenTelemetry metrics as the Kafka exporter of the OpenTelemetry Collector writes them, in
// either OTLP Protobuf or OTLP JSON.
//
// Each data point of a gauge or a sum becomes a row. The row behaves as if package plainjson had read it from an object
// like this one, so paths and types work in the same way:
//
//	{"resource": {"host.name": "a"}, "scope": "hostmetrics", "name": "system.cpu.time", "unit": "s", "type": "sum",
//	 "temporality": "cumulative", "monotonic": true, "attributes": {"state": "idle"},
//	 "start_time": 1798130000000000000, "$time": 1798135200000000000, "value": 80}
//
// A data point of a histogram or a summary becomes several such rows if the source asks for that (histogram.go).
// Otherwise it is left out and counted as filtered.
//
// For speed, the decoder hardly ever builds that object. It walks through the Protobuf wire format directly (read.go,
// wire.go). Apart from its two times and its value, a row consists of three parts that repeat from row to row: the
// resource, the metric and the attributes. The decoder looks each part up by its bytes, and only a part that it has not
// seen before is converted to JSON (part.go) and decoded (decode.go). A gauge or a sum that repeats an earlier one with
// other numbers is not even parsed (layout.go).
//
// This fast reader understands Protobuf only as exporters usually write it. Any other record, including OTLP JSON, goes
// through OpenTelemetry's own message definitions, which either convert it to the usual form or say what is wrong with
// it (message.go). The tests compare the decoder with rows that are built from those definitions alone.
package otlp

import (
	"bytes"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Records implements format.Schemaless.
type Records struct {
	Histograms bool // histograms and summaries are read too
}

// For implements format.Configurable.
func (Records) For(s spec.Source) format.Schemaless { return Records{Histograms: s.Histograms} }

// Body implements format.Schemaless.
func (Records) Body(value []byte) ([]byte, error) {
	if len(value) > format.MaxValue {
		return nil, format.SizeError(len(value))
	}
	return bytes.TrimPrefix(value, format.ByteOrderMark), nil
}

// NewDecoder implements format.Schemaless.
func (o Records) NewDecoder(r format.Request) (format.Decoder, error) {
	d, err := o.newDecoder(r)
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Show implements format.Schemaless. Each object has a copy of its resource, so it stops after maxRowBytes.
func (o Records) Show(body []byte) (objects [][]byte) {
	r := reader{histograms: o.Histograms}
	_, _ = r.read(body) // then there are no rows
	var text []byte
	size := 0
	for i := 0; i < len(r.rows) && size < maxRowBytes; i++ {
		if row := &r.rows[i]; row.isRead() {
			text = row.appendJSON(text[:0])
			objects = append(objects, bytes.Clone(text))
			size += len(text)
		}
	}
	return objects
}

// Recognize reports whether a value is OTLP metrics with a data point.
func Recognize(value []byte) bool {
	var r reader
	_, err := r.read(value)
	return err == nil && len(r.rows) > 0
}
