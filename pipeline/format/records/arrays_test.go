package records

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// operated decodes one record of topic t, and returns the values of its fields with operations, sorted by name. If the
// record is bad, it returns the reason.
func operated(t *testing.T, s *Serde, value string) string {
	t.Helper()
	var rows Buffer
	rows.Reserve(1)
	record := &kgo.Record{Topic: "t", Timestamp: time.Unix(17e8, 0), Value: []byte(value)}
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{record}, &rows); err != nil {
		t.Fatal(err)
	}
	b := &rows.Batches[0]
	if len(b.Bad) > 0 {
		return b.Bad[0].Reason
	}
	var values []string
	for row := range b.Offsets {
		for _, f := range b.Fields {
			if f.Elements != stream.NoElements && len(b.Texts[f.Slot][row]) > 0 {
				values = append(values, fmt.Sprint(f.Name, stream.ElementNumbers(nil, b.Texts[f.Slot][row])))
			} else if f.Elements == stream.NoElements && !math.IsNaN(b.Numbers[f.Slot][row]) {
				values = append(values, fmt.Sprint(f.Name, "=", b.Numbers[f.Slot][row]))
			}
		}
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

// selecting returns a serde for a source without schemas.
func selecting(t *testing.T, source string) *Serde {
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, group_by: [], source: {topics: t, "+source+"}}}")
	return New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
}

func TestArraysAndBooleansWithoutSchemas(t *testing.T) {
	const all = `format: json, fields: ["*", "*[:]"]`
	for _, c := range []struct{ source, value, want string }{
		{all, `{"w":[1,null,2.5],"n":3,"on":true}`, "n=3 w_each[1 NaN 2.5]"},
		{all, `{"w":[1,"2",true,{},[3],NaN]}`, "w_each[1 2 NaN NaN NaN NaN]"},
		{all, `{"w":[null],"tags":["a"],"flags":[true],"none":[],"o":{"w":[1]}}`, "w_each[NaN]"},
		{all, `{"a.b":[1],"x[:]":2,"y[*]":3,"z[*]":[4]}`, "a.b_each[1] x[:]=2"},
		{all + ", booleans: true", `{"flags":[true,false,2],"on":false}`, "flags_each[1 0 2] on=0"},
		{all + `, exclude_fields: ["w[1]"]`, `{"w":[1,2,3]}`, "w_each[1 NaN 3]"},
		{all + ", within: rows", `{"w":[9],"rows":[{"w":[1]},{"w":[2,3]}]}`, "w_each[1] w_each[2 3]"},
		{`format: json, fields: ["**[:]", "acc*[*]"]`, `{"accel":[1,2],"o":{"w":[3]}}`, "accel_all[1 2] o.w_each[3]"},
		{`format: json, fields: ["*[*]", "w[:]"]`, `{"w":[1,"2"]}`, "w_all[1 2] w_each[1 2]"},
		{`format: json, fields: ["*[*]", "w[:]"]`, `{"w":[null,"2"]}`, "w_all[NaN NaN] w_each[NaN 2]"},
		{`format: json, fields: "w[:]"`, `{"w":["1.5",true,null]}`, "w_each[1.5 1 NaN]"},
		{`format: json, fields: "w[:]"`, `{"w":[1,"N/A"]}`, `field w[:]: "N/A" is not a number`},
		{`format: json, fields: "w[:]", exclude_fields: "w[1]"`, `{"w":[1,"N/A"]}`, "w_each[1 NaN]"},
		{`format: json, fields: "w[*]"`, `{"w":3}`, "field w[*]: 3 is not an array"},
		{`format: json, fields: ["w[:]", n]`, `{"w":3,"n":1}`, "n=1"}, // as for w[0]
		{`format: json, fields: ["w[:]", n]`, `{"w":{"a":3},"n":1}`, "n=1"},
		{`format: json`, `{"y[*]":3,"n":1}`, "n=1"},
		{`format: json, fields: ["**", "**[:]"]`, `{"$record.z":[1],"$record.y":2,"$record":{"x":[3],"v":4},"n":1}`, "n=1"},
		{`format: json, booleans: true`, `true`, "value=1"},
		{`format: otlp, fields: "attributes.*[:]"`, `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{"asInt":1,"timeUnixNano":"1700000000000000000",
			"attributes":[{"key":"w","value":{"arrayValue":{"values":[{"doubleValue":1.5}]}}}]}]}}]}]}]}`, "attributes.w_each[1.5]"},
		{`format: json, booleans: true`, `{"on":true,"o":{"on":true},"s":"true"}`, "on=1"},
		{`format: influx, booleans: true`, `m,tag=true on=t,off=false,n=2`, "n=2 off=0 on=1"},
		{`format: influx, fields: ["*", "*[:]", "w[*]"]`, `m on=t,n=2`, "n=2"},
		{`format: text, booleans: true`, `true`, "value=1"},
	} {
		got := operated(t, selecting(t, c.source), c.value)
		isRefusal := strings.HasPrefix(c.want, "field ")
		if got != c.want && (!isRefusal || !strings.HasSuffix(got, c.want)) {
			t.Errorf("%s of %s:\ngot  %s\nwant %s", c.source, c.value, got, c.want)
		}
	}
}

// What counts in a record of plain JSON does not depend on the records that a worker has seen before.
func TestEachJSONRecordIsJudgedAlone(t *testing.T) {
	r := rand.New(rand.NewPCG(57, 4))
	scalars := []string{"1", "2.5", "null", "NaN", "true", `"3"`, `"x"`, "{}", "[4]"}
	var value func(depth int) string
	value = func(depth int) string {
		var items []string
		switch kind := r.IntN(4); {
		case depth == 0 || kind == 0 && depth < 2:
			for _, i := range r.Perm(4)[:r.IntN(3)] {
				items = append(items, fmt.Sprintf("%q:%s", []string{"a", "b", "b.a", "c"}[i], value(depth+1)))
			}
			return "{" + strings.Join(items, ",") + "}"
		case kind == 1:
			return scalars[r.IntN(len(scalars))]
		}
		for range r.IntN(4) {
			items = append(items, scalars[r.IntN(len(scalars))])
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	withArrays := 0
	for _, fields := range []string{`["*", "*[:]"]`, `["**", "**[:]", "*[*]"]`, `["b.*[:]", "?[*]"], booleans: true`, `["*", "*[*]"], booleans: true`} {
		source := "format: json, fields: " + fields
		experienced := selecting(t, source)
		for range testsize.Rounds(300, 5000) {
			record := value(0)
			got := operated(t, experienced, record)
			if want := operated(t, selecting(t, source), record); got != want {
				t.Fatalf("%s of %s: a worker that has seen other records reads %q, and a new one %q", fields, record, got, want)
			}
			withArrays += strings.Count(got, "[")
		}
	}
	if withArrays < 200 {
		t.Errorf("only %d arrays were read", withArrays)
	}
}

// arraySchemas have the same fields in each format with schemas.
var arraySchemas = []sr.Schema{
	{Type: sr.TypeAvro, Schema: `{"type":"record","name":"R","fields":[{"name":"on","type":"boolean"},
		{"name":"d","type":{"type":"array","items":"double"}},{"name":"f","type":{"type":"array","items":"float"}},
		{"name":"i","type":{"type":"array","items":"int"}},{"name":"b","type":{"type":"array","items":"boolean"}},
		{"name":"s","type":{"type":"array","items":"string"}}]}`},
	{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message R { bool on = 1; repeated double d = 2; repeated float f = 3;
		repeated int32 i = 4; repeated bool b = 5; repeated string s = 6; }`},
	{Type: sr.TypeJSON, Schema: `{"type":"object","properties":{"on":{"type":"boolean"},"d":{"type":"array","items":{"type":"number"}},
		"f":{"type":"array","items":{"type":"number"}},"i":{"type":"array","items":{"type":"integer"}},
		"b":{"type":"array","items":{"type":"boolean"}},"s":{"type":"array","items":{"type":"string"}}}}`},
}

// written returns the value of a record with the schema id 1, from its data in JSON.
func written(t *testing.T, schema sr.Schema, data string) string {
	t.Helper()
	f, _ := formats.Registered(schema.Type.String())
	writers, err := f.Writers(format.Writing{Schema: []byte(schema.Schema), Registered: true})
	if err != nil {
		t.Fatal(err)
	}
	value, err := writers[0].Append(format.AppendHeader(nil, 1), []byte(data))
	if err != nil {
		t.Fatal(err)
	}
	return string(value)
}

func TestArraysOfAllFormatsAgree(t *testing.T) {
	const data = `{"on":true,"d":[1.5,-2,3],"f":[0.5,4],"i":[7],"b":[true,false],"s":["x"]}`
	ints := func(n int) string {
		return `{"on":true,"d":[],"f":[],"b":[],"s":[],"i":[` + strings.Repeat("1,", n-1) + `1]}`
	}
	const tooLong = "field i: the array has 65,537 elements, but [:] allows at most 65,536"
	for _, c := range []struct{ source, data, want string }{
		{`fields: ["*", "*[:]"]`, data, "d_each[1.5 -2 3] f_each[0.5 4] i_each[7]"},
		{`fields: ["*", "*[*]"], booleans: true`, data, "b_all[1 0] d_all[1.5 -2 3] f_all[0.5 4] i_all[7] on=1"},
		{`fields: ["?[:]", "d[*]"], exclude_fields: ["*[1]", i]`, data, "d_all[1.5 NaN 3] f_each[0.5 NaN]"},
		{`fields: "b[:]"`, data, "b_each[1 0]"},
		{`fields: "*[:]"`, ints(stream.MaxElements), "i_each[1 1 1"},
		{`fields: "*[:]"`, ints(stream.MaxElements + 1), tooLong},
		{`fields: "i[*]"`, ints(stream.MaxElements + 1), "i_all[1 1 1"},
	} {
		got := map[string]string{"plain JSON": operated(t, selecting(t, "format: json, "+c.source), c.data)}
		for _, schema := range arraySchemas {
			got[schema.Type.String()] = operated(t, newChanging(t, c.source, schema).serde, written(t, schema, c.data))
		}
		for name, values := range got {
			if c.data == data && values != c.want || !strings.Contains(values, c.want) {
				t.Errorf("%s in %s: got %.200s, want %s", c.source, name, values, c.want)
			}
		}
	}
}

const doubles = `{"type":"array","items":"double"}`

// avroW returns the schema of a record whose only field is w.
func avroW(typ string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"R","fields":[{"name":"w","type":` + typ + `}]}`}
}

// An array of doubles may be written in several blocks.
func TestAvroArraysInBlocks(t *testing.T) {
	value := appendDouble(append(format.AppendHeader(nil, 1), 2), 1)
	value = append(appendDouble(appendDouble(append(value, 3, 32), 2), 3), 0) // A negative count is followed by a size.
	s := newChanging(t, `fields: "*[:]"`, avroW(doubles)).serde
	if got := operated(t, s, string(value)); got != "w_each[1 2 3]" {
		t.Errorf("got %s", got)
	}
}

// A schema that has a number in place of a listed array is refused, whether or not the worker has met the array before.
func TestListedArraysRefuseNumbers(t *testing.T) {
	number := string(appendDouble(format.AppendHeader(nil, 1), 5))
	array := string(append(appendDouble(append(format.AppendHeader(nil, 2), 2), 1), 0))
	for fields, want := range map[string]string{`"w[:]"`: "w is of type double, not an array", `["*", "*[:]"]`: "w=5"} {
		s := newChanging(t, "fields: "+fields, avroW(`"double"`), avroW(doubles)).serde
		before := operated(t, s, number)
		between := operated(t, s, array)
		if after := operated(t, s, number); !strings.Contains(before, want) || after != before || between != "w_each[1]" {
			t.Errorf("%s: got %q, %q and %q", fields, before, between, after)
		}
	}
}

func TestResultsWithArrays(t *testing.T) {
	none := math.NaN()
	result := stream.Result{
		Sink: "out", Key: "t", End: 2e9, Count: 1, Fields: [][]float64{{none, 0, 7, 1, none, 0}}, Warnings: stream.ValuesUnfit,
		Arrays: []stream.ArrayResult{{Index: 0, Values: []float64{1.5, none, math.Inf(1), 4}}, {Index: 1, Values: []float64{1}}, {Index: 4, TooLarge: true}},
	}
	for name, want := range map[string]string{
		"json": `"sum_w_each":[1.5,null,null,4],"count_w_each":[1],"sum_v_all":7,"count_v_all":1,` +
			`"sum_x_each":null,"count_x_each":null,"sum_y_each":null,"count_y_each":null}`,
		"influx": "count=1i,sum_v_all=7,count_v_all=1,sum_w_each_0=1.5,sum_w_each_3=4,count_w_each_0=1 1000000000\n",
	} {
		c := newChanging(t, `format: json`)
		plan := testkit.Parsed(t, `pipelines: {p: {window: 2s, operations: [sum, count], sink: {topic: out, format: `+name+`},
  source: {topics: t, format: json, fields: ["w[:]", "v[*]", "x[:]", "y[:]"]}}}`)
		s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
		s.Problems = c.board
		operated(t, s, "{}")
		var out Outgoing
		if err := s.Encode(t.Context(), []stream.Result{result}, &out); err != nil {
			t.Fatal(err)
		}
		if got := string(out.All[0].Value); !strings.HasSuffix(got, want) {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if active := c.board.Active(); len(active) != 1 || active[0].Code != finding.ListTooLarge || !strings.Contains(active[0].Examples[0].Message, "those of x,") {
			t.Errorf("%s: the problems are %+v", name, active)
		}
	}
}

// The nulls of the many fields that a worker has met must not make a result with large arrays too large for Kafka.
func TestLargeResultsLeaveOutTheirNulls(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {window: 1s, operations: [min, max, mean, count], sink: {topic: out, format: json},
  source: {topics: t, format: json, fields: ["*", "w[:]"]}}}`)
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	var members []string
	for i := range 900 {
		members = append(members, fmt.Sprintf(`"temperature_of_the_actuator_with_the_number_%d":1`, i))
	}
	operated(t, s, "{"+strings.Join(members, ",")+"}")
	for length, keepsNulls := range map[int]bool{100: true, 47_000: false} {
		arrays := []stream.ArrayResult{{Values: slices.Repeat([]float64{math.Pi}, length)}}
		fields := append(plan.Empty(), 1, 2, math.NaN(), 3)
		var out Outgoing
		if err := s.Encode(t.Context(), []stream.Result{{Sink: "out", End: 1e9, Fields: [][]float64{fields}, Arrays: arrays}}, &out); err != nil {
			t.Fatal(err)
		}
		var got map[string]any
		err := json.Unmarshal(out.All[0].Value, &got)
		_, hasNull := got["min_temperature_of_the_actuator_with_the_number_899"]
		if err != nil || len(out.All[0].Value) > 1e6 || hasNull != keepsNulls || got["min_w_each"] == nil ||
			got["count_temperature_of_the_actuator_with_the_number_0"] != 3.0 {
			t.Errorf("with %d elements, the result has %d bytes and %d keys (%v)", length, len(out.All[0].Value), len(got), err)
		}
	}
}
