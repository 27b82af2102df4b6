// Package avro decodes Avro records into columns, and encodes results as Avro.
//
// For reading, ParseSchema parses the text of a writer schema. Compile turns that schema and the wanted columns into a
// flat list of operations (program.go), which a Decoder runs over each record without allocating (decode.go). For
// writing, SinkSchema derives the schema of the results, and an Encoder writes them.
//
// The bytes in a topic cannot be trusted. The decoder therefore checks every length before it uses it, limits the
// number of items that take up no bytes, bounds recursion, and rejects a body that has bytes left after the end of its
// record.
//
// To support another Avro type, add its class and the forms that accept it to forms.go in package format, its
// conversions to store.go there, and the code that reads its bytes to value.go here.
package avro

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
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
