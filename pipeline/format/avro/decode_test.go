package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	hamba "github.com/hamba/avro/v2"
)

// newBatch returns a batch with room for the columns.
func newBatch(columns []stream.Column, rows int) *stream.Batch {
	b := &stream.Batch{Times: make([]int64, rows)}
	for _, c := range columns {
		for len(b.Numbers) <= c.Slot {
			b.Numbers = append(b.Numbers, make([]float64, rows))
			b.Texts = append(b.Texts, make([][]byte, rows))
		}
	}
	return b
}

// numbersOf returns a column for every field that is aggregated by default.
func numbersOf(s *format.Schema) (columns []stream.Column) {
	for i, f := range s.Fields() {
		columns = append(columns, stream.Column{Path: f.Path, Form: stream.Number, Slot: i})
	}
	return columns
}

// decodeAll decodes body into one row with every field that is aggregated by
// default.
func decodeAll(s *format.Schema, body []byte) (map[string]float64, error) {
	want := numbersOf(s)
	b, err := decodeRow(s, want, body)
	if err != nil {
		return nil, err
	}
	got := map[string]float64{}
	for _, c := range want {
		got[c.Path] = b.Numbers[c.Slot][0]
	}
	return got, nil
}

func decodeRow(s *format.Schema, want []stream.Column, body []byte) (*stream.Batch, error) {
	d, err := Compile(s, want)
	if err != nil {
		return nil, err
	}
	b := newBatch(want, 1)
	return b, d.Decode(body, 0, b)
}

// same reports whether two numbers have the same bits, or are both NaN.
func same(v, w float64) bool {
	return math.Float64bits(v) == math.Float64bits(w) || v != v && w != w
}

// number64 returns a number of another library, which may be in its union's map.
func number64(v any) float64 {
	switch v := v.(type) {
	case map[string]any:
		for _, x := range v {
			return number64(x)
		}
	case float64:
		return v
	case float32:
		return float64(v)
	case int:
		return float64(v)
	case int32:
		return float64(v)
	case int64:
		return float64(v)
	}
	return math.NaN()
}

func parseHamba(text string) hamba.Schema {
	s, err := hamba.ParseWithCache(text, "", &hamba.SchemaCache{})
	if err != nil {
		panic(err)
	}
	return s
}

// truncate checks that every prefix of a body is an error, and so is a body with
// further bytes.
func truncate(t *testing.T, d *Decoder, want []stream.Column, body []byte) {
	t.Helper()
	b := newBatch(want, 1)
	for n := range body {
		if err := d.Decode(body[:n], 0, b); err == nil {
			t.Errorf("the first %d of %d bytes decode", n, len(body))
		}
	}
	if err := d.Decode(append(slices.Clone(body), 0), 0, b); err == nil {
		t.Error("a body with one byte more decodes")
	}
}

// TestDecodeSubset reads some of many fields, into scattered slots.
func TestDecodeSubset(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[
		{"name":"a","type":"double"},{"name":"s","type":"string"},{"name":"b","type":["null","long"]},
		{"name":"c","type":"float"},{"name":"d","type":"int"}]}`)
	want := []stream.Column{{Path: "d", Slot: 0}, {Path: "gone", Slot: 1}, {Path: "b", Slot: 2}, {Path: "a", Slot: 4}}
	d := mustCompile(t, s, want...)
	body := appendDouble(nil, 1.5)
	body = append(body, 4, 'h', 'i', 2)
	body = binary.AppendVarint(body, 1<<53+1)
	body = append(body, 0, 0, 0, 0, 13)
	b := newBatch(want, 3)
	for _, column := range b.Numbers {
		for j := range column {
			column[j] = -1
		}
	}
	if err := d.Decode(body, 1, b); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(b.Numbers)
	const numbers = "[[-1 -7 -1] [-1 NaN -1] [-1 9.007199254740992e+15 -1] [-1 -1 -1] [-1 1.5 -1]]"
	if got != numbers {
		t.Errorf("columns are %s, want %s", got, numbers)
	}
}

func TestCompileDecoderErrors(t *testing.T) {
	s := mustParse(t, everyType)
	column := func(path string, form stream.Form) stream.Column {
		return stream.Column{Path: path, Form: form, Unit: "s"}
	}
	for _, c := range []struct {
		path string
		form stream.Form
		want string
	}{
		{"name", stream.Number, "field name is of type [null, string], not a number"},
		{"i", stream.Boolean, "field i is of type int, not a boolean"},
		{"m", stream.Text, "field m is of type [int, null, double], not a string or an enum"},
		{"id", stream.Key, "field id is of type fixed telemetry.Id of 16 bytes, not a number, boolean, string or enum, which grouping requires"},
		{"wave", stream.Key, "field wave is of type array of double, not a number, boolean, string or enum, which grouping requires"},
		{"noon", stream.Time, "field noon is of type int (time-millis), not a number, a date, a timestamp or a string, so it cannot be used as a time"},
		{"kind", stream.Time, "field kind is of type enum telemetry.Kind, not a number, a date, a timestamp or a string, so it cannot be used as a time"},
		{"nullable_nothing", stream.Number, "field nullable_nothing is of type [null], not a number"},
		{"blob", stream.Text, "field blob is of type bytes, not a string or an enum"},
		{"pos", stream.Number, "field pos is of type record telemetry.Pos, not a number"},
		{"pos.x.y", stream.Number, "field pos.x.y: pos.x is of type double, not a record"},
		{"pos[0]", stream.Number, "field pos[0]: pos is of type record telemetry.Pos, not an array"},
		{"wave", stream.Number, "field wave is of type array of double, not a number"},
		{"wave.x", stream.Number, "field wave.x: wave is of type array of double, not a record"},
		{"wave[2][3]", stream.Number, "field wave[2][3]: wave[2] is of type double, not an array"},
		{"last.x", stream.Number, "field last.x: last is of type [null, record telemetry.Pos, enum telemetry.Kind], not a record"},
		{"tags[0]", stream.Text, "field tags[0]: tags is of type map of union, not an array"},
		{"wave[*][*]", stream.Number, "field wave[*][*]: a path can have [*] only once"},
		{"wave[]", stream.Number, `field "wave[]" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"wave[-1]", stream.Number, `field "wave[-1]" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"wave[+1]", stream.Number, `field "wave[+1]" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"wave[1", stream.Number, `field "wave[1" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"wave[1]x", stream.Number, `field "wave[1]x" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"[1]", stream.Number, `field "[1]" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"pos..x", stream.Number, `field "pos..x" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"", stream.Number, `field "" is not a path such as a, a.b, wave[3] or wave[3].x`},
		{"wave[4294967296]", stream.Number, `field "wave[4294967296]" is not a path such as a, a.b, wave[3] or wave[3].x`},
	} {
		_, err := Compile(s, []stream.Column{column("time", stream.Number), column(c.path, c.form), column("$key", stream.Key)})
		if errorText(err) != c.want {
			t.Errorf("error is %v, want %s", err, c.want)
		}
	}
	_, err := Compile(s, []stream.Column{column("name", stream.Number), column("x.y", stream.Text), column("blob", stream.Key), {Path: "time", Form: stream.Time, Unit: "min"}})
	want := "field name is of type [null, string], not a number; " +
		"field blob is of type bytes, not a number, boolean, string or enum, which grouping requires; " +
		`field time: "min" is not a unit of time`
	if errorText(err) != want {
		t.Errorf("error is %v, want %s", err, want)
	}
	_, err = Compile(mustParse(t, `{"type":"array","items":"long"}`), nil)
	if want := "the schema is of type array of long, not a record"; errorText(err) != want {
		t.Errorf("error is %v, want %s", err, want)
	}
	long := "a" + strings.Repeat(".a", format.MaxSteps)
	if _, err := Compile(s, []stream.Column{column(long, stream.Number)}); err == nil {
		t.Error("a path of too many steps compiles")
	}
}

func mustParse(t testing.TB, text string, references ...string) *format.Schema {
	t.Helper()
	s, err := ParseSchema(text, references...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func inRecord(typ string) string {
	return `{"type":"record","name":"R","fields":[{"name":"x","type":` + typ + `}]}`
}

// deepRecords nests records n levels deep, each with two fields of the level below.
// The innermost type is leaf.
func deepRecords(n int, leaf string) string {
	typ := leaf
	for i := range n {
		typ = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i, typ, i-1)
		if i == 0 {
			typ = fmt.Sprintf(`{"type":"record","name":"R0","fields":[{"name":"a","type":%s}]}`, leaf)
		}
	}
	return inRecord(typ)
}

// bombs are small bodies that claim large contents. Each must be an error at once.
var bombs = []struct {
	name, schema string
	body         []byte
	want         string
}{
	{"string of 2^40 bytes", inRecord(`"string"`), binary.AppendVarint(nil, 1<<40), "the record ends too early"},
	{"bytes of a negative length", inRecord(`"bytes"`), binary.AppendVarint(nil, -5), "a length is negative"},
	{"array of 2^40 longs", inRecord(`{"type":"array","items":"long"}`), binary.AppendVarint(nil, 1<<40), "the record ends too early"},
	{"array of 2^62 doubles", inRecord(`{"type":"array","items":"double"}`), binary.AppendVarint(nil, 1<<62), "the record ends too early"},
	{"array of 20 million nulls", inRecord(`{"type":"array","items":"null"}`), append(binary.AppendVarint(nil, 20_000_000), 0), "there are too many items of zero bytes"},
	{"array of many blocks of nulls", inRecord(`{"type":"array","items":"null"}`), slices.Repeat(binary.AppendVarint(nil, 4000), 2), "there are too many items of zero bytes"},
	{"array of 2^63-1 and 1 nulls", inRecord(`{"type":"array","items":"null"}`), append(binary.AppendVarint(nil, 1), binary.AppendVarint(nil, math.MaxInt64)...), "there are too many items of zero bytes"},
	{"map of 2^40", inRecord(`{"type":"map","values":"long"}`), binary.AppendVarint(nil, 1<<40), "the record ends too early"},
	{"block of MinInt64", inRecord(`{"type":"array","items":"long"}`), binary.AppendVarint(binary.AppendVarint(nil, math.MinInt64), math.MinInt64), "a length is negative"},
	{"block of negative bytes", inRecord(`{"type":"array","items":"long"}`), []byte{1, 1, 0}, "a length is negative"},
	{"block of other bytes", inRecord(`{"type":"array","items":"long"}`), []byte{1, 4, 2, 0}, "a block's size does not match its items"},
	{"list 200,000 long", `{"type":"record","name":"N","fields":[{"name":"next","type":["null","N"]}]}`, append(slices.Repeat([]byte{2}, 200_000), 0), "values are nested too deeply"},
	{"record that never ends", `{"type":"record","name":"N","fields":[{"name":"a","type":"N"},{"name":"b","type":"N"}]}`, make([]byte, 1000), "values are nested too deeply"},
	{"2^60 longs in a record", deepRecords(60, `"long"`), make([]byte, 1000), "the record ends too early"},
	{"2^60 doubles in a record", deepRecords(60, `"double"`), make([]byte, 1000), "the record ends too early"},
	{"fixed of 2^60 bytes", inRecord(`{"type":"fixed","name":"F","size":1152921504606846976}`), nil, "the record ends too early"},
	{"no body", inRecord(`"double"`), nil, "the record ends too early"},
	{"union of an index too high", inRecord(`["null","double"]`), []byte{20}, "a union's branch index is out of range"},
	{"union of a negative index", inRecord(`["null","string"]`), []byte{1}, "a union's branch index is out of range"},
	{"enum of an index too high", inRecord(`{"type":"enum","name":"E","symbols":["A"]}`), []byte{2}, "an enum's symbol index is out of range"},
	{"number of 11 bytes", inRecord(`"long"`), slices.Repeat([]byte{0x80}, 11), "a number has more than 64 bits"},
	{"skipped number of 11 bytes", inRecord(`{"type":"long","logicalType":"timestamp-millis"}`), slices.Repeat([]byte{0x80}, 11), "a number has more than 64 bits"},
	{"int of 33 bits", inRecord(`"int"`), binary.AppendVarint(nil, 1<<32), "an int has more than 32 bits"},
	{"skipped int of 33 bits", inRecord(`{"type":"int","logicalType":"date"}`), binary.AppendVarint(nil, 1<<32), "an int has more than 32 bits"},
	{"index drawn out over 6 bytes", inRecord(`["null","string"]`), []byte{0x80, 0x80, 0x80, 0x80, 0x80, 0}, "an int has more than 32 bits"},
	{"more than the record", inRecord(`"double"`), make([]byte, 9), "there are extra bytes after the end of the record"},
}

func TestBombs(t *testing.T) {
	for _, b := range bombs {
		t.Run(b.name, func(t *testing.T) {
			s := mustParse(t, b.schema)
			p := newProbe(t, s, plainJSON(b.schema))
			batch := newBatch(p.columns, 1)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := decodeAll(s, b.body)
			probed := p.decoder.Decode(b.body, 0, batch)
			runtime.ReadMemStats(&after)
			for _, err := range []error{err, probed} {
				if err == nil || !strings.HasSuffix(err.Error(), b.want) {
					t.Errorf("error is %v, want %s", err, b.want)
				}
			}
			if got := after.TotalAlloc - before.TotalAlloc; got > 1<<20 {
				t.Errorf("allocated %d bytes", got)
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
