package bench

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/avro"
)

// asJSON returns a value as it is read from JSON, where every number is a float64.
func asJSON(v any) any {
	switch r := reflect.ValueOf(v); {
	case r.CanInt():
		return float64(r.Int())
	case r.CanFloat():
		return r.Float()
	}
	if nested, ok := v.(map[string]any); ok {
		for name := range nested {
			nested[name] = asJSON(nested[name])
		}
	}
	return v
}

// TestPlainRecords checks that records of plain JSON have the same values as Avro
// records.
func TestPlainRecords(t *testing.T) {
	l := Load{Fields: 20, Mixed: true, Keys: 300}
	schema, err := avro.Parse(l.schema())
	if err != nil {
		t.Fatal(err)
	}
	asAvro := Encoder{rand.New(rand.NewPCG(1, 2)), 7, "", true, l.fields()}
	asText := Encoder{rand.New(rand.NewPCG(1, 2)), 0, "json", true, l.fields()}
	for i := range int64(1000) {
		var want, got map[string]any
		if _, err := schema.Decode(asAvro.append(nil, 1_700_000_000_000+i, i)[5:], &want); err != nil {
			t.Fatal(err)
		}
		text := asText.append(nil, 1_700_000_000_000+i, i)
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatal(err)
		}
		if asJSON(want); !reflect.DeepEqual(got, want) {
			t.Fatalf("got  %s\nwant %v", text, want)
		}
	}
}
