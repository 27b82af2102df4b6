// Package otlp reads OpenTelemetry's metrics, as the collector's Kafka exporter writes them: in Protobuf,
// or in OTLP's JSON.
//
// OpenTelemetry's own definitions parse a record (message.go). Each data point of a gauge or a sum
// becomes a JSON object (rows.go), which package plainjson reads, so paths and types work as they do
// there:
//
//	{"resource": {"host.name": "a"}, "scope": "hostmetrics", "name": "system.cpu.time", "unit": "s", "type": "sum",
//	 "temporality": "cumulative", "attributes": {"state": "idle"}, "$time": 1798135200000000000, "value": 80}
//
// The data points of other kinds count as filtered.
package otlp

import (
	"bytes"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/internal/format/plainjson"
)

// Records implements format.Schemaless.
type Records struct{}

// Body implements format.Schemaless.
func (Records) Body(value []byte) ([]byte, error) {
	if len(value) > format.MaxValue {
		return nil, format.SizeError(value)
	}
	return bytes.TrimPrefix(value, format.ByteOrderMark), nil
}

// NewDecoder implements format.Schemaless.
func (Records) NewDecoder(r format.Request) (format.Decoder, error) {
	objects, err := plainjson.Records{}.NewDecoder(r)
	if err != nil {
		return nil, err
	}
	return &decoder{objects: objects}, nil
}

// Show implements format.Schemaless.
func (Records) Show(body []byte) [][]byte {
	rows, _ := split(nil, body) // then there are none
	return slices.DeleteFunc(rows, func(row []byte) bool { return row == nil })
}

// Recognize reports whether a value is OTLP metrics with a data point.
func Recognize(value []byte) bool {
	rows, err := split(nil, value)
	return err == nil && len(rows) > 0
}

func split(rows [][]byte, body []byte) ([][]byte, error) {
	data, err := parse(body)
	if err != nil {
		return nil, err
	}
	return rowsOf(rows, data)
}

// decoder implements format.Splitter.
type decoder struct {
	objects format.Decoder
	rows    [][]byte // of the body that was split last
}

// DecodeRun leaves every record to Split: few have only one data point.
func (d *decoder) DecodeRun(bodies [][]byte, _ int, _ *stream.Batch) (done int, err error) {
	if len(bodies) == 0 {
		return 0, nil
	}
	return 0, format.ErrSeveral
}

// Split implements format.Splitter.
func (d *decoder) Split(body []byte) (rows int, err error) {
	clear(d.rows)
	d.rows, err = split(d.rows[:0], body)
	return len(d.rows), err
}

// DecodeRow implements format.Splitter.
func (d *decoder) DecodeRow(i, row int, b *stream.Batch) error {
	if d.rows[i] == nil {
		return format.ErrFiltered
	}
	_, err := d.objects.DecodeRun(d.rows[i:i+1], row, b)
	return err
}

// Only implements format.Splitter.
func (*decoder) Only(body []byte, rows []int) []byte { return only(body, rows) }
