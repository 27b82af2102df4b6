package avro

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/hamba/avro/v2"
)

const arraysSchema = `{"type":"record","name":"arrays","fields":[
	{"name":"wave","type":{"type":"array","items":"double"}},
	{"name":"in","type":{"type":"record","name":"inner","fields":[{"name":"gaps","type":{"type":"array","items":["null","long"]}}]}},
	{"name":"readings","type":{"type":"array","items":{"type":"record","name":"reading","fields":[
		{"name":"name","type":"string"},{"name":"x","type":["null","double"]},{"name":"ok","type":"boolean"}]}}},
	{"name":"last","type":"long"}]}`

var elementColumns = []stream.Column{
	{Path: "wave[*]"}, {Path: "wave[*]", Form: stream.Key}, {Path: "in.gaps[*]"}, {Path: "in.gaps[*]", Form: stream.Rest},
	{Path: "readings[*].x"}, {Path: "readings[*].name", Form: stream.Text}, {Path: "readings[*].name", Form: stream.Key},
	{Path: "readings[*].ok", Form: stream.Boolean}, {Path: "readings[*].absent"}, {Path: "absent[*]"},
}

func arrays(r *rand.Rand) map[string]any {
	wave, gaps, readings := []any{}, []any{}, []any{}
	maybe := func(v any) any { return []any{v, v, nil}[r.IntN(3)] }
	for range r.IntN(6) {
		wave = append(wave, r.NormFloat64())
	}
	for range r.IntN(6) {
		gaps = append(gaps, maybe(r.Int64()))
	}
	for range r.IntN(6) {
		readings = append(readings, map[string]any{"name": []string{"", "a", "\"é\"\n"}[r.IntN(3)], "x": maybe(r.Float64()), "ok": r.IntN(2) == 0})
	}
	return map[string]any{"wave": wave, "in": map[string]any{"gaps": gaps}, "readings": readings, "last": int64(7)}
}

func batchFor(columns int) *stream.Batch {
	b := &stream.Batch{}
	for range columns {
		b.Numbers, b.Texts = append(b.Numbers, []float64{-1}), append(b.Texts, [][]byte{[]byte("of another record")})
	}
	return b
}

type runDecoder interface {
	DecodeRun(bodies [][]byte, row int, b *stream.Batch) (int, error)
}

// A column of all elements has what the columns of single elements have, in Avro and in JSON. Those
// are read by the same decoder.
func TestAllElementsAreTheSingleOnes(t *testing.T) {
	const most = 5
	var columns []stream.Column
	for _, c := range elementColumns {
		for _, index := range []string{"*", "0", "1", "2", "3", "4"} {
			columns = append(columns, stream.Column{Path: strings.Replace(c.Path, "*", index, 1), Form: c.Form, Slot: len(columns)})
		}
	}
	parsed, err := ParseSchema(arraysSchema)
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := newJSON("", columns, nil)
	if err != nil {
		t.Fatal(err)
	}
	asAvro, schema, r := mustCompile(t, parsed, columns...), avro.MustParse(arraysSchema), rand.New(rand.NewPCG(1, 2))
	for range 300 {
		record := arrays(r)
		body, err := avro.Config{BlockLength: 1 + r.IntN(most), DisableBlockSizeHeader: r.IntN(2) == 0}.Freeze().Marshal(schema, record)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(record)
		for d, body := range map[runDecoder][]byte{asAvro: body, asJSON: text} {
			b := batchFor(len(columns))
			if _, err := d.DecodeRun([][]byte{body}, 0, b); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			for i, c := range elementColumns {
				path, _, _ := strings.Cut(c.Path, "[")
				array, _ := look(record, path).([]any)
				if got, want := elementsAt(b, c.Form, i*(most+1), len(array)); got != want {
					t.Fatalf("%s of %s by %T: got %s, want %s", c.Path, text, d, got, want)
				}
			}
		}
		for cut := range body {
			if _, err := asAvro.DecodeRun([][]byte{body[:cut]}, 0, batchFor(len(columns))); err == nil {
				t.Fatalf("%s: %d bytes of it are accepted", text, cut)
			}
		}
	}
}

// elementsAt shows the elements in a slot, and the n single ones in the slots after it.
func elementsAt(b *stream.Batch, form stream.Form, slot, n int) (all, single string) {
	if form.InTexts() {
		var texts [][]byte
		for i := range n {
			texts = append(texts, b.Texts[slot+1+i][0])
		}
		return fmt.Sprintf("%#v", stream.ElementTexts(nil, b.Texts[slot][0])), fmt.Sprintf("%#v", texts)
	}
	var numbers []float64
	for i := range n {
		numbers = append(numbers, b.Numbers[slot+1+i][0])
	}
	return fmt.Sprint(stream.ElementNumbers(nil, b.Texts[slot][0])), fmt.Sprint(numbers)
}

func TestAllElementsInJSON(t *testing.T) {
	for record, want := range map[string]string{
		`{"p":[ 1 , "2.5", null, true, NaN ]}`: fmt.Sprint([]float64{1, 2.5, math.NaN(), 1, math.NaN()}),
		`{"p":[1],"p":[2,3]}`:                  "[2 3]",
		`{"p":[ ]}`:                            "[]",
		`{"p":null}`:                           "[]",
		`{}`:                                   "[]",
		`{"p":7}`:                              "field p[*]: 7 is not an array",
		`{"p":"7"}`:                            `field p[*]: "7" is not an array`,
		`{"p":{"0":7}}`:                        "field p[*]: expected an array, but found an object",
		`{"p":[1,"high"]}`:                     `field p[*]: "high" is not a number`,
		`{"p":[[1]]}`:                          "field p[*]: an object or an array is not a number",
	} {
		d, err := newJSON("", []stream.Column{{Path: "p[*]"}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		b := batchFor(1)
		_, err = d.DecodeRun([][]byte{[]byte(record)}, 0, b)
		got := fmt.Sprint(stream.ElementNumbers(nil, b.Texts[0][0]))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", record, got, want)
		}
	}
}

// Arrays of plain numbers and booleans have loops of their own, in blocks of any length.
func TestElementsOfEachPlainType(t *testing.T) {
	r := rand.New(rand.NewPCG(59, 2))
	for kind, draw := range map[string]func() any{
		"float":   func() any { return float32(r.NormFloat64()) },
		"int":     func() any { return int(int32(r.Uint32()) >> r.IntN(32)) },
		"long":    func() any { return int64(r.Uint64()) >> r.IntN(64) },
		"boolean": func() any { return r.IntN(2) == 0 },
	} {
		text := inRecord(`{"type":"array","items":"` + kind + `"}`)
		parsed, err := ParseSchema(text)
		if err != nil {
			t.Fatal(err)
		}
		name := parsed.Root().Fields[0].Name
		d := mustCompile(t, parsed, stream.Column{Path: name + stream.Every, Booleans: true})
		for length := range 30 {
			elements, want := []any{}, []float64(nil)
			for range length {
				elements = append(elements, draw())
				want = append(want, numberOf(elements[len(want)]))
			}
			body, err := avro.Config{BlockLength: 1 + r.IntN(20)}.Freeze().Marshal(avro.MustParse(text), map[string]any{name: elements})
			if err != nil {
				t.Fatal(err)
			}
			b := batchFor(1)
			_, err = d.DecodeRun([][]byte{body}, 0, b)
			if got := stream.ElementNumbers(nil, b.Texts[0][0]); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s: got %v (%v), want %v", kind, got, err, want)
			}
			for cut := range body {
				if _, err := d.DecodeRun([][]byte{body[:cut]}, 0, batchFor(1)); err == nil {
					t.Fatalf("%d bytes of %v are accepted", cut, elements)
				}
			}
		}
	}
}
