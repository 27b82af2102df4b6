package avro

import (
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Load parses the schema file of a source.
func Load(f spec.SchemaFile) (*format.Schema, error) { return ParseSchema(string(f.Content)) }
