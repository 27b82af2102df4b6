package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/hamba/avro/v2"
)

// envelopeSchema wraps twins as Debezium does.
var envelopeSchema = `{"type":"record","name":"Envelope","fields":[{"name":"op","type":"string"},
	{"name":"before","type":["null",` + twinSchema + `]},{"name":"after","type":["null","twin"]}]}`

// TestWithin checks that records in an envelope give the same columns as those without, in Avro and in
// JSON, and that a deletion gives none.
func TestWithin(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	columns := append(slices.Clone(twinColumns), stream.Column{Path: "$record.op", Form: stream.Text, Slot: 8})
	schema := avro.MustParse(twinSchema)
	bare, err := Compile(mustParse(t, twinSchema), twinColumns)
	if err != nil {
		t.Fatal(err)
	}
	inner, err := mustParse(t, envelopeSchema).Within("after")
	if err != nil {
		t.Fatal(err)
	}
	asAvro, err := Compile(inner, columns)
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := newJSON("payload.after", slices.Concat(columns, []stream.Column{{Path: "$record.payload.after.id", Slot: 0}}), nil)
	if err != nil {
		t.Fatal(err)
	}
	var want, fromAvro, fromJSON *stream.Batch
	for range 300 {
		record := twin(r)
		body, err := avro.Marshal(schema, record)
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		want, fromAvro, fromJSON = twinBatch(1), twinBatch(1), twinBatch(1)
		for _, b := range []*stream.Batch{fromAvro, fromJSON} {
			b.Texts = append(b.Texts, [][]byte{nil})
		}
		if err := bare.Decode(body, 0, want); err != nil {
			t.Fatal(err)
		}
		if err := asAvro.Decode(slices.Concat([]byte{2, 'u', 0, 2}, body), 0, fromAvro); err != nil {
			t.Fatal(err)
		}
		if r.IntN(3) == 0 { // some write the object as a text
			text, _ = json.Marshal(string(text))
		}
		wrapped := fmt.Appendf(nil, `{"schema":{"type":"struct"},"payload":{"before":null,"after":%s,"id":7},"op":"u"}`, text)
		if n, err := asJSON.DecodeRun([][]byte{wrapped}, 0, fromJSON); n != 1 || err != nil {
			t.Fatalf("%s: %v", wrapped, err)
		}
		for _, b := range []*stream.Batch{fromAvro, fromJSON} {
			if op := string(b.Texts[8][0]); op != "u" {
				t.Fatalf("op is %q", op)
			}
			if got, want := fmt.Sprint(b.Numbers, b.Texts[:8], b.Times), fmt.Sprint(want.Numbers, want.Texts, want.Times); got != want {
				t.Fatalf("%s\ngot  %s\nwant %s", wrapped, got, want)
			}
		}
		if err := asAvro.Decode(slices.Concat([]byte{2, 'd', 2}, body, []byte{0}), 0, fromAvro); err != format.ErrNothing {
			t.Fatalf("a deletion in Avro: %v", err)
		}
	}
	for record, want := range map[string]string{
		`{"payload":{"before":{"id":1},"after":null}}`: format.ErrNothing.Error(),
		`{"payload":null}`:                      format.ErrNothing.Error(),
		`{"payload":{"after":{},"after":null}}`: format.ErrNothing.Error(),
		`{"payload":{"before":{"id":1}}}`:       "the record has no object at payload.after, where the within setting expects one",
		`{"payload":{"after":[{"id":1}]}}`:      "the record has no object at payload.after, where the within setting expects one",
		`{"payload":{"after":"deleted"}}`:       "the record has no object at payload.after, where the within setting expects one",
		`{"payload":{"after":"{\"id\":}"}}`:     `invalid JSON at byte 26 of 29: found "}", expected a value`,
		`{"id":1}`:                              "the record has no object at payload.after, where the within setting expects one",
		`{"payload":{"after":{}}}`:              "field at: the event time is missing",
	} {
		if _, err := asJSON.DecodeRun([][]byte{[]byte(record)}, 0, twinBatch(1)); errorText(err) != want {
			t.Errorf("%s: got %v, want %s", record, err, want)
		}
	}
}

// TestWithinSchemas checks what a schema has within an envelope.
func TestWithinSchemas(t *testing.T) {
	s := mustParse(t, envelopeSchema)
	inner, err := s.Within("after")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range inner.Called(map[string]string{"value": "value"}).Fields() {
		names = append(names, f.Path)
	}
	if got := strings.Join(names, " "); got != "id at value maybe" {
		t.Errorf("the fields are %s", got)
	}
	for path, want := range map[string]string{"in.x": "double", "$record.op": "string", "$record.after.value": "double", "op": ""} {
		if info, _, err := inner.Field(path); err != nil || info.Type != want {
			t.Errorf("%s: got %s, %v; want %s", path, info.Type, err, want)
		}
	}
	for path, want := range map[string]string{
		"payload": "the schema has no field payload; the fields that hold records are before, after",
		"op":      "field op is of type string, not a record or an array",
		"op.x":    "field op.x: op is of type string, not a record",
	} {
		if _, err := s.Within(path); errorText(err) != want {
			t.Errorf("%s: got %v, want %s", path, err, want)
		}
	}
}

// TestLogicalTypeBeside reads times whose logical type stands beside the type, where Avro ignores it.
func TestLogicalTypeBeside(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"at","type":"long","logicalType":"timestamp-millis"}]}`)
	for unit, want := range map[string]int64{"s": 5e6, "us": 5e3} {
		b, err := decodeRow(s, []stream.Column{{Path: "at", Form: stream.Time, Unit: unit}}, []byte{10})
		if err != nil || b.Times[0] != want {
			t.Errorf("with unit %s: got %v, %v; want %d", unit, b, err, want)
		}
	}
	if fields := s.Fields(); len(fields) != 1 {
		t.Errorf("it is a plain number: %v", fields)
	}
}

// TestNamesOfJava parses what Java's Avro takes, though the standard does not.
func TestNamesOfJava(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"Line$","namespace":"plant-7.line","aliases":["old-line"],"fields":[
		{"name":"druck_außen","type":"double"},{"name":"温度","type":"double","aliases":["temp-c"]}]}`)
	b, err := decodeRow(s, []stream.Column{{Path: "druck_außen", Slot: 0}, {Path: "温度", Slot: 1}}, appendDouble(appendDouble(nil, 1.5), 2.5))
	if err != nil || b.Numbers[0][0] != 1.5 || b.Numbers[1][0] != 2.5 {
		t.Errorf("got %v, %v", b, err)
	}
	if !s.Called(map[string]string{"temp-c": "temp-c"}).Aliased("temp-c") {
		t.Error("the alias is not found")
	}
}

// TestMaps reads entries of maps: Kafka Connect writes free attributes so.
func TestMaps(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"m","type":{"type":"map","values":["null","double"]}},{"name":"after","type":"double"}]}`)
	columns := []stream.Column{{Path: "m.temp", Slot: 0}, {Path: "m.hum", Slot: 1}, {Path: "after", Slot: 2}}
	pair := func(key string, v float64) []byte {
		return appendDouble(append([]byte{byte(2 * len(key))}, key+"\x02"...), v)
	}
	for name, c := range map[string]struct {
		blocks []byte
		want   string
	}{
		"all":        {slices.Concat([]byte{6}, pair("hum", 2), pair("x", 3), pair("temp", 1), []byte{0}), "1 2 9"},
		"one":        {slices.Concat([]byte{2}, pair("temp", 1), []byte{0}), "1 NaN 9"},
		"none":       {[]byte{0}, "NaN NaN 9"},
		"twice":      {slices.Concat([]byte{4}, pair("temp", 1), pair("temp", 5), []byte{0}), "5 NaN 9"},
		"blocks":     {slices.Concat([]byte{2}, pair("temp", 1), []byte{1, 26}, pair("hum", 2), []byte{0}), "1 2 9"},
		"null":       {[]byte{2, 6, 'h', 'u', 'm', 0, 0}, "NaN NaN 9"},
		"cut":        {[]byte{2, 6, 'h'}, "the value does not match its schema: at byte 7 of 11: the record ends too early"},
		"wrong size": {slices.Concat([]byte{1, 20}, pair("hum", 2), []byte{0}), "the value does not match its schema: at byte 15 of 24: a block's size does not match its items"},
	} {
		b, err := decodeRow(s, columns, appendDouble(c.blocks, 9))
		got := errorText(err)
		if err == nil {
			got = fmt.Sprint(b.Numbers[0][0], " ", b.Numbers[1][0], " ", b.Numbers[2][0])
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// BenchmarkWithin reads Kafka Connect's envelope: a schema that never changes, and the record.
func BenchmarkWithin(b *testing.B) {
	schema := bytes.Repeat([]byte(`{"type":"double","optional":false,"field":"value"},`), 12)
	columns := []stream.Column{{Path: "value0", Slot: 0}, {Path: "value1", Slot: 1}}
	for _, c := range []struct{ name, within, record string }{
		{"bare", "", `{"value0":1.5,"value1":2.25}`},
		{"wrapped", "payload", `{"schema":{"type":"struct","fields":[` + string(schema) + `{}]},"payload":{"value0":1.5,"value1":2.25}}`},
	} {
		b.Run(c.name, func(b *testing.B) {
			d, err := newJSON(c.within, columns, nil)
			if err != nil {
				b.Fatal(err)
			}
			records, batch := [][]byte{[]byte(c.record)}, twinBatch(1)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := d.DecodeRun(records, 0, batch); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
