package codec

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/spec"
)

// Avro.
type (
	// Decoder reads the wanted columns of one writer schema's bodies. It is safe for concurrent use.
	Decoder = avro.Decoder
	// Encoder writes results in one version of a sink schema. It is safe for concurrent use.
	Encoder = avro.Encoder
	// Differences are the reasons why one schema cannot read what another wrote.
	Differences = avro.Differences
)

// ParseSchema parses an Avro schema. References are the texts of schemas whose named types it uses, each
// after those that it uses itself.
func ParseSchema(text string, references ...string) (*Schema, error) {
	return avro.ParseSchema(text, references...)
}

// CompileDecoder compiles a decoder that fills the columns of want from Avro bodies of schema s. A field
// that s does not have is missing. The error names every column that cannot be read in its form.
func CompileDecoder(s *Schema, want []stream.Column) (*Decoder, error) { return avro.Compile(s, want) }

// Compatible returns Differences if reader cannot read what writer wrote, by the rules of Avro.
func Compatible(reader, writer *Schema) error { return avro.Compatible(reader, writer) }

// SinkSchema derives the schema of a sink topic's records.
func SinkSchema(topic string, sink spec.Sink, out stream.Output) (*Schema, error) {
	return avro.SinkSchema(topic, sink, out)
}

// NewEncoder makes an encoder for the schema with that id, which SinkSchema has derived from out and nulls.
func NewEncoder(schemaID int32, out stream.Output, nulls spec.Nulls) *Encoder {
	return avro.NewEncoder(schemaID, out, nulls)
}

// ExampleSchema is the schema of an example topic: the doubles time, value0, value1 and so on.
func ExampleSchema(topic string, values int) (*Schema, error) {
	return avro.ExampleSchema(topic, values)
}

// AppendDoubles appends the value of a record that has only doubles, with the header for schema id.
func AppendDoubles(dst []byte, id int32, values ...float64) []byte {
	return avro.AppendDoubles(dst, id, values...)
}
