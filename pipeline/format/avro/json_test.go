package avro

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/hamba/avro/v2"
)

const twinSchema = `{"type":"record","name":"twin","fields":[
	{"name":"id","type":"long"},{"name":"at","type":"long"},{"name":"when","type":"string"},
	{"name":"value","type":"double"},{"name":"maybe","type":["null","double"]},
	{"name":"ok","type":"boolean"},{"name":"state","type":"string"},
	{"name":"in","type":{"type":"record","name":"inner","fields":[{"name":"x","type":"double"},{"name":"name","type":"string"}]}},
	{"name":"wave","type":{"type":"array","items":"double"}}]}`

// twinColumns are the columns into which the twins are read.
var twinColumns = []stream.Column{
	{Path: "at", Form: stream.Time, Unit: "ns"},
	{Path: "id"}, {Path: "value", Slot: 1}, {Path: "maybe", Slot: 2}, {Path: "in.x", Slot: 3}, {Path: "wave[2]", Slot: 4},
	{Path: "ok", Slot: 5}, {Path: "ok", Form: stream.Boolean, Slot: 6}, {Path: "absent", Slot: 7}, {Path: "value", Slot: 8, Optional: true},
	{Path: "ok", Slot: 9, Optional: true}, {Path: "state", Slot: 10, Optional: true},
	{Path: "state", Form: stream.Text}, {Path: "in.name", Form: stream.Text, Slot: 1}, {Path: "id", Form: stream.Key, Slot: 2},
	{Path: "value", Form: stream.Key, Slot: 3}, {Path: "maybe", Form: stream.Key, Slot: 4}, {Path: "ok", Form: stream.Key, Slot: 5},
	{Path: "in.name", Form: stream.Key, Slot: 6}, {Path: "$key", Form: stream.Text, Slot: 7},
}

// twin is a random record.
func twin(r *rand.Rand) map[string]any {
	names := []string{"", "PRESSING", "Cerro Pachón", "a \"quoted\"\n\\ text", "😀\u2028", "12"}
	number := func() float64 {
		if r.IntN(4) == 0 {
			return float64(r.IntN(10))
		}
		return math.Ldexp(r.Float64()-0.5, r.IntN(60)-20)
	}
	var wave []float64
	for range r.IntN(6) {
		wave = append(wave, number())
	}
	record := map[string]any{
		"id": r.Int64() >> r.IntN(63), "at": 1_797_508_800_000_000_000 + r.Int64N(1e18), "when": "2026-12-17T12:00:00.25Z",
		"value": number(), "maybe": nil, "ok": r.IntN(2) == 0, "state": names[r.IntN(len(names))],
		"in": map[string]any{"x": number(), "name": names[r.IntN(len(names))]}, "wave": wave,
	}
	if r.IntN(3) > 0 {
		record["maybe"] = number()
	}
	return record
}

func twinBatch(rows int) *stream.Batch {
	b := &stream.Batch{Times: make([]int64, rows)}
	for range 11 {
		b.Numbers = append(b.Numbers, make([]float64, rows))
	}
	for range 8 {
		b.Texts = append(b.Texts, make([][]byte, rows))
	}
	return b
}

// TestTwins checks that a record gives the same columns, to the last bit, as Avro
// and as JSON.
func TestTwins(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	schema := avro.MustParse(twinSchema)
	parsed, err := ParseSchema(twinSchema)
	if err != nil {
		t.Fatal(err)
	}
	const rows = 5000
	var bodies, texts [][]byte
	for range rows {
		record := twin(r)
		body, err := avro.Marshal(schema, record)
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		bodies, texts = append(bodies, body), append(texts, text)
	}
	asAvro, err := Compile(parsed, twinColumns)
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := newJSON("", twinColumns, nil)
	if err != nil {
		t.Fatal(err)
	}
	want, got := twinBatch(rows), twinBatch(rows)
	if n, err := asAvro.DecodeRun(bodies, 0, want); n != rows || err != nil {
		t.Fatal(n, err)
	}
	if n, err := asJSON.DecodeRun(texts, 0, got); n != rows || err != nil {
		t.Fatalf("%d, %v: %s", n, err, texts[n])
	}
	for row := range rows {
		for slot := range want.Numbers {
			if w, g := want.Numbers[slot][row], got.Numbers[slot][row]; math.Float64bits(w) != math.Float64bits(g) && !(math.IsNaN(w) && math.IsNaN(g)) {
				t.Fatalf("%s\nnumbers %d: got %v, want %v", texts[row], slot, g, w)
			}
		}
		for slot := range want.Texts {
			if w, g := want.Texts[slot][row], got.Texts[slot][row]; string(w) != string(g) || (w == nil) != (g == nil) {
				t.Fatalf("%s\ntexts %d: got %q, want %q", texts[row], slot, g, w)
			}
		}
		if want.Times[row] != got.Times[row] {
			t.Fatalf("%s\ntime: got %d, want %d", texts[row], got.Times[row], want.Times[row])
		}
	}
}

func newJSON(within string, columns []stream.Column, open func(string, bool) (bool, bool)) (*plainjson.Decoder, error) {
	return plainjson.NewDecoder(format.Request{Within: within, Columns: columns, Open: open})
}
