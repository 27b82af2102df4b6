// Package jsonschema reads JSON records whose JSON Schema is in a registry. Parse converts the schema to a
// format.Schema, which tells aggrun which fields exist and which of them are numbers. The records themselves are
// decoded by package plainjson, and are not validated against the schema.
package jsonschema

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
)

// encoding implements format.Encoding.
type encoding struct{}

// Compile implements format.Encoding. What the schema does not declare is missing, whatever a record
// has: the columns may come from other schemas.
func (encoding) Compile(s *format.Schema, want []stream.Column) (format.Decoder, error) {
	want = slices.Clone(want)
	for i, c := range want {
		if strings.HasPrefix(c.Path, "$") && !strings.HasPrefix(c.Path, stream.Outer) {
			continue
		}
		numbers, _ := s.ExpandWith(c.Path, c.Booleans) // a malformed path has none
		_, declared, _ := s.Field(c.Path)
		want[i].Undeclared = !declared || c.Optional && len(numbers) == 0
		want[i].Optional = false // a number of the schema that is none makes its record bad
	}
	return plainjson.Records{}.NewDecoder(format.Request{Within: s.Base(), Columns: want})
}

// SchemaType implements format.Encoding.
func (encoding) SchemaType() string { return "JSON" }

// Value implements format.Encoding.
func (encoding) Value(_ *format.Schema, body []byte) (v any, err error) {
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}
