package plainjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// decodeOne reads one record into one column.
func decodeOne(t *testing.T, record string, column stream.Column) (*stream.Batch, error) {
	t.Helper()
	d, err := NewDecoder(format.Request{Columns: []stream.Column{column}})
	if err != nil {
		t.Fatal(err)
	}
	b := batchOf(1)
	_, err = d.DecodeRun([][]byte{[]byte(record)}, 0, b)
	return b, err
}

// TestJSONNumbers checks which values count as numbers, and the errors for the
// others.
func TestJSONNumbers(t *testing.T) {
	none := math.NaN()
	for _, c := range []struct {
		value    string
		optional bool
		want     float64
		err      string
	}{
		{"36.16", false, 36.16, ""}, {`"36.16"`, false, 36.16, ""}, {`"-1e3"`, false, -1000, ""}, {`"\u0031"`, false, 1, ""}, {"true", false, 1, ""},
		{"null", false, none, ""}, {"NaN", false, none, ""}, {"-Infinity", false, none, ""}, {`"nan"`, false, none, ""},
		{`"N/A"`, false, 0, `field v: "N/A" is not a number`}, {`""`, false, 0, `field v: "" is not a number`},
		{"{}", false, 0, "field v: an object or an array is not a number"}, {"[1]", false, 0, "field v: an object or an array is not a number"},
		{"36.16", true, 36.16, ""}, {`"36.16"`, true, none, ""}, {"true", true, none, ""}, {`"N/A"`, true, none, ""}, {"{}", true, none, ""},
	} {
		b, err := decodeOne(t, `{"v":`+c.value+`}`, stream.Column{Path: "v", Optional: c.optional})
		if got := b.Numbers[0][0]; errorText(err) != c.err || err == nil && got != c.want && !(math.IsNaN(got) && math.IsNaN(c.want)) {
			t.Errorf("%s, optional %t: got %v, %v; want %v, %q", c.value, c.optional, got, err, c.want, c.err)
		}
	}
}

// TestJSONForms checks that a value that a form does not take makes the record bad.
func TestJSONForms(t *testing.T) {
	for _, c := range []struct {
		value string
		form  stream.Form
		err   string
	}{
		{"{}", stream.Text, "field v: an object or an array is not a string"}, {`"x"`, stream.Boolean, `field v: "x" is not true or false`}, {"1.5", stream.Boolean, "field v: 1.5 is not true or false"},
		{"[]", stream.Key, "field v: an object or an array is not a number, a string, true or false"},
		{"null", stream.Time, "field v: the event time is missing"}, {"true", stream.Time, "field v: true is not a time as a number or a string"},
		{`"yesterday"`, stream.Time, `field v: "yesterday" is not a valid ISO 8601 time`}, {"1e30", stream.Time, "field v: the time is out of range"},
		{"1797508800250", stream.Time, "field v: 1797508800250 s would be the year 58930; should the unit be ms?"}, {`"1797508800250000"`, stream.Time, "field v: 1797508800250000 s would be the year 56962756; should the unit be us?"},
		{"1797508800250000000.5", stream.Time, "field v: 1797508800250000128 s would be the year 56960788304; should the unit be ns?"},
		{`"N/A"`, stream.Seconds, `field v: "N/A" is not a number or a time`}, {"[]", stream.Seconds, "field v: an object or an array is not a number or a time"},
	} {
		if _, err := decodeOne(t, `{"v":`+c.value+`}`, stream.Column{Path: "v", Form: c.form, Unit: "s"}); errorText(err) != c.err {
			t.Errorf("%s as %d: got %v, want %s", c.value, c.form, err, c.err)
		}
	}
}

// TestJSONTexts checks that a number can be used as a text, since some producers write either.
func TestJSONTexts(t *testing.T) {
	for value, want := range map[string]string{`"a"`: "a", "5": "5", "9007199254740993": "9007199254740993", "36.10": "36.10", "true": "true", "-1e3": "-1e3", "12123456789012345678": "12123456789012345678"} {
		if b, err := decodeOne(t, `{"v":`+value+`}`, stream.Column{Path: "v", Form: stream.Text}); err != nil || string(b.Texts[0][0]) != want {
			t.Errorf("%s: got %q, %v; want %s", value, b.Texts[0][0], err, want)
		}
	}
}

// TestJSONKeys checks that equal values are one group, however they are written,
// and that unequal values are not.
func TestJSONKeys(t *testing.T) {
	for value, want := range map[string]string{
		"1": "1", "1.0": "1", "1E0": "1", "-0": "0", "-0.0": "0", "9007199254740993": "9007199254740993", "-9223372036854775808": "-9223372036854775808",
		"1.5": "1.5", "true": "true", `"1"`: `"1"`, `"\u0061\ud83d\ude00"`: `"a😀"`, `""`: `""`, "null": "null", "NaN": "null", `"12123456789012345678"`: `"12123456789012345678"`,
	} {
		b, err := decodeOne(t, `{"v":`+value+`}`, stream.Column{Path: "v", Form: stream.Key})
		if got := string(stream.GroupValue(b.Texts[0][0]).AppendJSON(nil)); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", value, got, err, want)
		}
	}
}

// TestJSONRests checks that only whole numbers beyond 2^53 lose something as a float64.
func TestJSONRests(t *testing.T) {
	for value, want := range map[string]float64{
		"7": 0, "7.0": 0, "-7.5": 0, "7e1": 0, `"7.0"`: 0, "true": 0, "null": 0, "9007199254740992.5": 0,
		"9007199254740993": 1, "-9007199254740993": -1, `"9007199254740993"`: 1, "9223372036854775807": -1, "9223372036854775809": 1,
	} {
		b, err := decodeOne(t, `{"v":`+value+`}`, stream.Column{Path: "v", Form: stream.Rest})
		if got := b.Numbers[0][0]; err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", value, got, err, want)
		}
	}
}

// TestOptionalKeys checks that the column of a field that the spec does not name
// takes only numbers under that very key.
func TestOptionalKeys(t *testing.T) {
	for record, want := range map[string]float64{
		`{"a.b":1}`: 1, `{"a":{"b":1}}`: math.NaN(), `{"$x":1,"a.b":"1"}`: math.NaN(), `{"a":{"b":1},"a.b":2}`: 2,
	} {
		b, err := decodeOne(t, record, stream.Column{Path: "a.b", Optional: true})
		if got := b.Numbers[0][0]; err != nil || got != want && !(math.IsNaN(got) && math.IsNaN(want)) {
			t.Errorf("%s: got %v, %v; want %v", record, got, err, want)
		}
	}
}

// TestJSONTimes checks that a time can be a number in any unit, a text with such a
// number, or a text in ISO 8601.
func TestJSONTimes(t *testing.T) {
	const want = 1_797_508_800_250_000_000
	for value, unit := range map[string]string{
		"1797508800.25": "s", "1797508800250": "ms", "1797508800250000": "us", "1797508800250000000": "ns", `"1797508800250"`: "ms",
		`"2026-12-17T12:00:00.25Z"`: "s", `"2026-12-17 13:00:00.25+01:00"`: "s",
	} {
		if b, err := decodeOne(t, `{"v":`+value+`}`, stream.Column{Path: "v", Form: stream.Time, Unit: unit}); err != nil || b.Times[0] != want {
			t.Errorf("%s in %s: got %d, %v", value, unit, b.Times[0], err)
		}
	}
}

// TestNewFields checks that the first number in an open field ends the run before
// its record.
func TestNewFields(t *testing.T) {
	d, err := NewDecoder(format.Request{Columns: []stream.Column{{Path: "a"}}, Open: func(path string, inner bool) (number, inside bool) { return path != "a" && !inner, false }})
	if err != nil {
		t.Fatal(err)
	}
	records := [][]byte{[]byte(`{"a":1,"b":null}`), []byte(`{"a":2,"b":"3"}`), []byte(`{"a":3,"b":3,"c":4}`)}
	n, err := d.DecodeRun(records, 0, batchOf(3))
	var found format.NewFields
	if n != 2 || !errors.As(err, &found) || !reflect.DeepEqual([]string(found), []string{"b", "c"}) {
		t.Errorf("got %d, %v", n, err)
	}
}

// TestJSONEncoder checks that encoding/json reads results back as the same values.
func TestJSONEncoder(t *testing.T) {
	mean, _ := functions.Lookup("mean")
	highest, _ := functions.Lookup("max")
	out := stream.Output{
		Group:      []stream.GroupField{{Name: "device"}, {Name: "line"}},
		Sources:    [][]stream.Field{{{Name: "a"}, {Name: "PM2.5"}}, {{Name: "c"}}},
		Operations: []functions.Function{mean, highest}, Aggregates: []stream.Aggregate{{Name: "spread"}},
	}
	r := stream.Result{
		Start: 1_797_508_800e9, End: 1_797_508_810e9, Count: 3,
		Group:  []stream.GroupValue{stream.AppendKeyText(nil, "wéll \"1\""), nil},
		Fields: [][]float64{{0.1, 1e21}}, Aggregates: []float64{math.Inf(1)},
	}
	got := string(NewEncoder(out, []float64{math.NaN(), 7}).Append([]byte("x"), &r))
	want := `x{"time":1797508805,"window_size":10,"count":3,"device":"wéll \"1\"","line":null,` +
		`"mean_a":0.1,"max_a":1e+21,"mean_PM2_5":null,"max_PM2_5":7,"mean_c":null,"max_c":7,"spread":null}`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if !json.Valid([]byte(strings.TrimPrefix(got, "x"))) {
		t.Error("it is no JSON")
	}
	for _, v := range []float64{0, 1, -0.5, 1e-7, 123456789.125, math.MaxFloat64, 5e-324, 1 << 60} {
		var back float64
		if err := json.Unmarshal(format.AppendJSONNumber(nil, v), &back); err != nil || back != v {
			t.Errorf("%v comes back as %v, %v", v, back, err)
		}
	}
}

func BenchmarkJSONDecoder(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	columns := []stream.Column{{Path: "time", Form: stream.Time, Unit: "s"}}
	for i := range 10 {
		columns = append(columns, stream.Column{Path: fmt.Sprintf("value%d", i), Slot: i, Optional: true})
	}
	records := make([][]byte, 128)
	size := 0
	for i := range records {
		record := map[string]any{"time": 1.7e9 + float64(i)/10}
		for field := range 10 {
			record[fmt.Sprintf("value%d", field)] = math.Round(100*r.Float64()*1e3) / 1e3
		}
		records[i], _ = json.Marshal(record)
		size += len(records[i])
	}
	d, err := NewDecoder(format.Request{Columns: columns})
	if err != nil {
		b.Fatal(err)
	}
	batch := batchOf(len(records))
	b.SetBytes(int64(size / len(records)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := d.DecodeRun(records, 0, batch); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(records)), "ns/record")
}

func TestPathsThroughKeysWithDots(t *testing.T) {
	columns := []stream.Column{{Path: "a.b.c.d"}, {Path: "a.b.w[1]", Slot: 1}}
	d, err := NewDecoder(format.Request{Columns: columns})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{
		{`{"a.b":{"c.d":1,"w":[0,2]}}`, "1 2"}, {`{"a":{"b.c":{"d":3},"b.w":[0,4]}}`, "3 4"}, {`{"a.b.c":{"d":5}}`, "5 NaN"},
		{`{"a.b":7}`, "NaN NaN"}, {`{"a.b":{"c":{"d":6}},"a.b":{}}`, "NaN NaN"},
	} {
		b := newBatch(columns, 1)
		if _, err := d.DecodeRun([][]byte{[]byte(c[0])}, 0, b); err != nil || fmt.Sprint(b.Numbers[0][0], b.Numbers[1][0]) != c[1] {
			t.Errorf("%s: got %v, %v; want %s", c[0], b.Numbers, err, c[1])
		}
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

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

func batchOf(rows int) *stream.Batch {
	b := &stream.Batch{Times: make([]int64, rows)}
	for range 11 {
		b.Numbers = append(b.Numbers, make([]float64, rows))
	}
	for range 8 {
		b.Texts = append(b.Texts, make([][]byte, rows))
	}
	return b
}

func TestDecimalInJSONHasAdvice(t *testing.T) {
	for record, want := range map[string]bool{
		`{"x":"AJw="}`: true, `{"x":{"scale":1,"value":"fQ=="}}`: true, `{"name":"` + "org.apache.kafka.connect.data.Decimal" + `","x":"AYag"}`: true,
		`{"x":"none"}`: false, `{"x":{"value":1}}`: false,
	} {
		if _, err := decodeOne(t, record, stream.Column{Path: "x"}); err == nil || strings.Contains(err.Error(), "decimal.handling.mode=double") != want {
			t.Errorf("%s: got %v", record, err)
		}
	}
}
