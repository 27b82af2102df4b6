// Package avro reads and writes Avro.
//
// ParseSchema parses the text of a writer schema. Compile compiles the schema and the wanted columns
// to a flat list of operations, which reads the bytes without allocating. SinkSchema derives the schema
// of results, and an Encoder writes them.
//
// The bytes of a topic are hostile until they are decoded. So every length is checked before it is
// used, items that take no bytes are limited in number, recursion is bounded, and a body must end where
// its record ends.
//
// To add a type, add its class and the forms that take it in format's forms.go, and the reading of its
// bytes in value.go.
package avro

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// encoding is Avro's binary encoding.
type encoding struct{}

// Compile implements format.Encoding.
func (encoding) Compile(s *format.Schema, want []stream.Column) (format.Decoder, error) {
	d, err := Compile(s, want)
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Parse parses a schema of a registry.
func Parse(text string, references []format.Reference) (*format.Schema, error) {
	texts := make([]string, len(references))
	for i, r := range references {
		texts[i] = r.Text
	}
	return ParseSchema(text, texts...)
}

// EncoderOf makes the encoder of a sink.
func EncoderOf(r format.Results) format.Encoder {
	return NewEncoder(r.SchemaID, r.Output, r.Sink.Nulls).Filling(r.Empty)
}
