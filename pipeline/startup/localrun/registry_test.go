package localrun

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/avro"
)

func TestRegisteredSchemaIsNotParsedAgain(t *testing.T) {
	derived, err := avro.ParseSchema(`{"type":"record","name":"r","fields":[{"name":"x","type":"double"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	client := NewRegistry().Client
	id, err := client.Register(t.Context(), "out-value", derived)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := client.ByID(t.Context(), "out-value", id); got != derived {
		t.Errorf("the client has another copy of the schema: %v", err)
	}
}
