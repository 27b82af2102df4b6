// Package plainjson reads and writes JSON records that have no schema. Packages jsonschema and otlp also use its
// decoder.
//
// Body extracts the JSON text from the value of a record, and a Decoder fills columns from that text, using package
// scan to find the wanted values. Without a schema, the type of a field can differ from record to record, so each value
// is converted on its own. A record may hold several rows, as an array of objects or as JSON lines (rows.go). An
// Encoder writes results as JSON objects.
package plainjson

import (
	"bytes"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// Records implements format.Schemaless.
type Records struct{}

// Body implements format.Schemaless.
func (Records) Body(value []byte) ([]byte, error) { return Body(value) }

// NewDecoder implements format.Schemaless.
func (Records) NewDecoder(r format.Request) (format.Decoder, error) {
	d, err := NewDecoder(r)
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Show implements format.Schemaless.
func (Records) Show(body []byte) [][]byte {
	if objects, ok := Objects(body); ok {
		return objects
	}
	return [][]byte{body}
}

// Recognize reports whether a value begins like an object or an array, or is a number.
func Recognize(value []byte) bool {
	_, number := scan.ParseNumber(value)
	text := trim(bytes.TrimPrefix(value, format.ByteOrderMark))
	return number || format.BeginsJSON(text, 0) && !format.IsLogLine(text)
}

// EncoderOf makes the encoder of a sink.
func EncoderOf(r format.Results) format.Encoder { return NewEncoder(r.Output, r.Empty) }
