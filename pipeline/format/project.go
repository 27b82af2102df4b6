package format

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Project compiles a decoder of some columns, or returns why no record of a schema can be used. name is what messages
// call the schema. listed has the fields that a spec names, which must be numbers if the schema has them.
func Project(schema *Schema, name string, columns []stream.Column, listed []string) (d Decoder, reason string) {
	for _, path := range listed {
		if reason := schema.WhyNoNumber(name, path); reason != "" {
			return nil, reason
		}
	}
	d, err := WithChecks(columns, schema.Compile)
	if err != nil {
		return nil, fmt.Sprintf("%s: %v", name, err)
	}
	return d, ""
}

// WhyNoNumber returns why a field that a spec lists makes the records of a schema unusable, or "" if it does not.
func (s *Schema) WhyNoNumber(name, path string) string {
	column := path
	array, e := stream.CutElements(path)
	if e != stream.NoElements {
		column = array + stream.Every
	}
	info, ok, err := s.Field(column)
	switch {
	case s.Aliased(column):
	case err != nil && stream.HasEvery(column): // Otherwise it would matter whether an earlier schema has had the array.
		return fmt.Sprintf("%s: %s", name, strings.Replace(err.Error(), column, path, 1))
	case err == nil && ok && !info.Forms.Has(stream.Number):
		return fmt.Sprintf("field %s is %s in %s, not a number", path, info.Type, name)
	}
	return ""
}
