// Package formats has the table of all record formats, All, and the functions that look a format up: Of by its name in
// a spec, Registered by its schema type in a registry, and Recognize by the bytes of a record. The table is separate
// from package format because it imports every format, and these all import package format. That package explains how
// to add a row.
package formats

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/avro/plain"
	"github.com/aggrun/aggrun/pipeline/format/influx"
	"github.com/aggrun/aggrun/pipeline/format/jsonschema"
	"github.com/aggrun/aggrun/pipeline/format/otlp"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/protobuf"
	"github.com/aggrun/aggrun/pipeline/format/text"
	"github.com/aggrun/aggrun/spec"
)

// All are the formats. Startup tries to recognize records in this order.
var All = []format.Format{
	{
		Name: spec.FormatAvro, Title: "Avro", SchemaType: "AVRO", Parse: avro.Parse, Load: avro.Load,
		NewEncoder: avro.EncoderOf, SinkSchema: avro.SinkSchema, Writers: plain.Writers, Extension: ".avsc",
	},
	{Name: spec.FormatOTLP, Title: "OTLP", Schemaless: otlp.Records{}, Recognize: otlp.Recognize, Writers: format.Verbatim}, // before JSON, which it may be
	{
		Name: spec.FormatJSON, Title: "plain JSON", Schemaless: plainjson.Records{}, Recognize: plainjson.Recognize,
		NewEncoder: plainjson.EncoderOf, Writers: format.Verbatim,
	},
	{
		Name: spec.FormatInflux, Title: "line protocol", Schemaless: influx.Records{}, Recognize: influx.Recognize,
		NewEncoder: influx.EncoderOf, ShowResult: influx.ShowResult, Writers: influx.Writers,
	},
	{Name: spec.FormatText, Title: "plain text", Schemaless: text.Records{}, Recognize: text.Recognize, Writers: text.Writers}, // after the formats that are also text
	{
		Name: spec.FormatProtobuf, Title: "Protobuf", SchemaType: "PROTOBUF", Parse: protobuf.Parse, Load: protobuf.Load,
		Writers: protobuf.Writers, Extension: ".proto",
	},
	{Title: "JSON Schema", SchemaType: "JSON", Parse: jsonschema.Parse, Writers: jsonschema.Writers, Extension: ".schema.json"},
}

// Of returns the row of a format that a valid spec names. "" is Avro.
func Of(name spec.Format) format.Format {
	name = cmp.Or(name, spec.FormatAvro)
	return All[slices.IndexFunc(All, func(f format.Format) bool { return f.Name == name })]
}

// Registered returns the row of a registry's type of schemas. ok is false if they cannot be read.
func Registered(schemaType string) (f format.Format, ok bool) {
	if i := slices.IndexFunc(All, func(f format.Format) bool { return f.SchemaType == schemaType }); i >= 0 {
		return All[i], true
	}
	return f, false
}

// OfSchema returns the row of the format that parsed a schema.
func OfSchema(s *format.Schema) format.Format {
	f, _ := Registered(s.Encoding().SchemaType())
	return f
}

// Load parses the schema file of a source. It returns nil if the source has none.
func Load(s spec.Source) (*format.Schema, error) {
	switch f := Of(s.Format); {
	case s.Schema == nil:
		return nil, nil
	case f.Load == nil:
		return nil, fmt.Errorf("%s does not use a schema file", f.Title)
	default:
		return f.Load(*s.Schema)
	}
}

// Schemaless returns what reads the records of a source, or nil if they have schemas.
func Schemaless(s spec.Source) format.Schemaless {
	of := Of(s.Format).Schemaless
	if c, ok := of.(format.Configurable); ok {
		return c.For(s)
	}
	return of
}

// AsJSON returns the rows of a value as JSON lines, for what looks at sample records. It returns nil if
// the format has schemas, or if the value cannot be read.
func AsJSON(s spec.Source, value []byte) []byte {
	of := Schemaless(s)
	if of == nil || len(value) == 0 {
		return nil
	}
	body, err := of.Body(value)
	if err != nil {
		return nil
	}
	return bytes.Join(of.Show(body), []byte("\n"))
}

// unlikeMeasurement matches a line that begins with a key or a time. "level=info bytes=3" is valid line protocol, but
// nobody names a measurement "level=info".
var unlikeMeasurement = regexp.MustCompile(`^[^\s,\\#]*(=|\d:\d\d:\d)`)

// Recognize returns the format of which all values plainly are, except the empty ones. ok is false if there is none.
func Recognize(values ...[]byte) (f format.Format, ok bool) {
	values = slices.DeleteFunc(slices.Clone(values), func(v []byte) bool { return len(v) == 0 })
	for _, f := range All {
		if f.Recognize != nil && len(values) > 0 && !slices.ContainsFunc(values, func(v []byte) bool { return !f.Recognize(v) }) {
			if f.Name == spec.FormatInflux && slices.ContainsFunc(values, unlikeMeasurement.Match) {
				return Of(spec.FormatText), true
			}
			return f, true
		}
	}
	return f, false
}

// LikeProtobuf reports whether there are values, and all may be Protobuf without a schema id. That is too
// weak a sign for Recognize.
func LikeProtobuf(values [][]byte) bool {
	return len(values) > 0 && !slices.ContainsFunc(values, func(v []byte) bool { return !protobuf.Resembles(v) })
}
