package format

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Project compiles a decoder of some columns, or returns why no record of a schema can be used. name is what messages
// call the schema. listed has the fields that a spec names, which must be numbers if the schema has them.
func Project(schema *Schema, name string, columns []stream.Column, listed []string) (d Decoder, reason string) {
	for _, path := range listed {
		if info, ok, err := schema.Field(path); err == nil && ok && !info.Forms.Has(stream.Number) && !schema.Aliased(path) {
			return nil, fmt.Sprintf("field %s is %s in %s, not a number", path, info.Type, name)
		}
	}
	d, err := WithChecks(columns, schema.Compile)
	if err != nil {
		return nil, fmt.Sprintf("%s: %v", name, err)
	}
	return d, ""
}
