package supervisor

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/avro"
)

// Confluent's registry writes the aliases of a record without its namespace, for example.
func TestSinkSchemaThatTheRegistryHasRewrittenIsNotLost(t *testing.T) {
	const text = `{"type":"record","name":"r","namespace":"n","aliases":[%q],"fields":[{"name":"count","type":%q}]}`
	shape := func(alias, typ string) string {
		schema, err := avro.ParseSchema(fmt.Sprintf(text, alias, typ))
		if err != nil {
			t.Fatal(err)
		}
		return shapeOf(schema)
	}
	if ours := shape("n.old", "long"); ours != shape("old", "long") || ours == shape("n.old", "double") {
		t.Errorf("the shape %q depends on the spelling, or not on the types", ours)
	}
}
