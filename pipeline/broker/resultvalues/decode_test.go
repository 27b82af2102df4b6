package resultvalues

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
)

func TestArraysInAvroHaveTheNullsOfJSON(t *testing.T) {
	schema, err := avro.ParseSchema(`{"type": "record", "name": "R", "fields": [
		{"name": "mean_wave_each", "type": {"type": "array", "items": "double"}},
		{"name": "list", "type": ["null", {"type": "array", "items": "string"}]}]}`)
	if err != nil {
		t.Fatal(err)
	}
	decoder := NewDecoder(nil)
	decoder.schemas[schemaKey{id: 1}] = &avroSchema{Schema: schema, fields: schema.All()}
	for want, elements := range map[string][]float64{
		`null`:                       nil,
		`[null]`:                     {math.NaN()},
		`[1.5,null,"+Inf","-Inf",0]`: {1.5, math.NaN(), math.Inf(1), math.Inf(-1), 0},
	} {
		value := format.AppendHeader(nil, 1)
		for _, element := range elements {
			value = binary.AppendVarint(value, 1) // Each element is a block of its own.
			value = binary.LittleEndian.AppendUint64(value, math.Float64bits(element))
		}
		value = append(value, "\x00\x02\x02\x06NaN\x00"...) // The array ends, and the list has the text NaN.
		fields, err := decoder.Fields(t.Context(), &kgo.Record{Value: value}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if array := fields[0]; array.JSON() != want || (array.Text == nil) != (elements == nil) {
			t.Errorf("got %q, want %s", array.Text, want)
		}
		if list := fields[1].JSON(); list != `["NaN"]` {
			t.Errorf("the list has become %s", list)
		}
	}
}
