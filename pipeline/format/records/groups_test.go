package records

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// batchOf decodes one record of plain JSON.
func batchOf(t *testing.T, source, by, value string, headers ...kgo.RecordHeader) stream.Batch {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, group_by: '"+by+"', source: {topics: t, format: json, "+source+"}}}")
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	var to Buffer
	to.Reserve(1)
	r := &kgo.Record{Topic: "t", Key: []byte(`{"tags":{"k":1}}`), Value: []byte(value), Headers: headers, Timestamp: time.Unix(100, 0)}
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{r}, &to); err != nil {
		t.Fatal(err)
	}
	return to.Batches[0]
}

// outcome returns the last column of strings as a group, or why there is no row.
func outcome(b stream.Batch) string {
	switch {
	case len(b.Bad) == 0:
		return string(stream.GroupValue(b.Texts[len(b.Texts)-1][0]).AppendJSON(nil))
	case b.Bad[0].LeftOut:
		return "left out"
	}
	return "bad: " + b.Bad[0].Reason
}

func TestGroupOfAllEntries(t *testing.T) {
	for tags, want := range map[string]string{
		`{"b":"2","a":"1"}`:                         `{"a":"1","b":"2"}`,
		` { "\u0061" : "\u0031" , "b" : "2" } `:     `{"a":"1","b":"2"}`,
		`{"a":"0","b":"2","a":"1","c":3,"c":null}`:  `{"a":"1","b":"2"}`,
		`{"a":1.0,"b":true,"c":0.5,"":"","d":NaN}`:  `{"":"","a":1,"b":true,"c":0.5}`,
		`{"a":"1\",\"b\":\"2"}`:                     `{"a":"1\",\"b\":\"2"}`,
		`{"id":123456789012345678901}`:              `{"id":"123456789012345678901"}`,
		`{"z":{"y":"\n","x":[2,null,{},[]]},"a":1}`: `{"a":1,"z":{"x":[2,null,{},[]],"y":"\n"}}`,
		`{}`:               `{}`,
		`null`:             `null`,
		`"a=1"`:            `bad: field tags: "a=1" is not an object`,
		`[1]`:              `bad: field tags: expected an object, but found an array`,
		"{\"\xff\":\"a\"}": `bad: field tags: the name or string value of an entry is not valid UTF-8`,
		strings.Repeat(`{"a":`, 17) + "1" + strings.Repeat("}", 17): `bad: field tags: its entries are nested more than 16 levels deep`,
	} {
		if got := outcome(batchOf(t, "", "tags.*", `{"x":1,"tags":`+tags+`}`)); got != want {
			t.Errorf("%s: got %s, want %s", tags, got, want)
		}
	}
}

func TestObjectsToGroupBy(t *testing.T) {
	const value = `{"site":"s","tags":{"o":1},"in":{"x":1,"tags":{"i":1},"labels":{"l":1}}}`
	for _, c := range []struct{ source, by, want string }{
		{"within: in", "$record.site", `"s"`},
		{"within: in", "tags.*", `{"i":1}`},
		{"within: in", "$record.tags.*", `{"o":1}`},
		{"within: in, map: {labels: tags}", "tags.*", `{"l":1}`},
		{"", "in.tags.*", `{"i":1}`},
		{"", "$key.tags.*", `{"k":1}`},
		{"", "absent.*", `null`},
	} {
		if got := outcome(batchOf(t, c.source, c.by, value)); got != c.want {
			t.Errorf("%v: got %s", c, got)
		}
	}
}

func TestGroupsOfRowsInArrays(t *testing.T) {
	const value = `{"tags":{"o":1},"devices":[{"tags":{"d":1},"rows":[{"x":1,"tags":{"r":1}},{"x":2,"tags":{"r":2}}]}]}`
	for by, want := range map[string]string{
		"tags.*": `{"r":2}`, "$record.devices.tags.*": `{"d":1}`, "$record.tags.*": `{"o":1}`, "$header.site": `"s"`,
	} {
		b := batchOf(t, "within: devices.rows", by, value, kgo.RecordHeader{Key: "site", Value: []byte("s")})
		if len(b.Offsets) != 2 || string(stream.GroupValue(b.Texts[0][1]).AppendJSON(nil)) != want {
			t.Errorf("%s: got %q, %v; want %s", by, b.Texts, b.Bad, want)
		}
	}
}

// Like any field that is grouped by, the entries are not aggregated by a glob.
func TestEntriesAreNotAggregated(t *testing.T) {
	b := batchOf(t, "fields: '**'", "tags.*", `{"tags":{"core":1},"fields":{"idle":80}}`)
	if names, _ := json.Marshal(b.Fields); len(b.Fields) != 1 || b.Fields[0].Path != "fields.idle" {
		t.Errorf("fields: %s", names)
	}
}

func TestHeaders(t *testing.T) {
	h := func(key, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: key, Value: []byte(value)} }
	headers := []kgo.RecordHeader{
		h("twice", "1"), h("ce.device-id", "a"), h("twice", "2"), h("empty", ""), h("null", "x"), {Key: "null"}, h("binary", "\xff\x00"), h("at", "7"),
	}
	for _, c := range []struct{ source, by, value, want string }{
		{"", "$header.ce.device-id", `{}`, `"a"`},
		{"map: {$header.ce.device-id: device}", "device", `{}`, `"a"`},
		{"", "$header.twice", `{}`, `"2"`},
		{"", "$header.Twice", `{}`, `null`},
		{"", "$header.empty", `{}`, `""`},
		{"", "$header.null", `{}`, `null`},
		{"", "$header.binary", `{}`, `"0xff00"`},
		{"", "$header.twice", `[{"x":1},{"x":2}]`, `"2"`},
		{`where: '$header["ce.device-id"] == "b"'`, "x", `no JSON`, `left out`},
		{`where: '$header.twice == "2"'`, "x", `{"x":[]}`, `bad: field x: an object or an array is not a number, a string, true or false`},
		{"time: {field: $header.absent}", "x", `{}`, `bad: $header.absent: the event time is missing`},
	} {
		if got := outcome(batchOf(t, c.source, c.by, c.value, headers...)); got != c.want {
			t.Errorf("%v: got %s", c, got)
		}
	}
	for _, source := range []string{"time: {field: $header.at, unit: ms}", "time: {field: t, unit: ms}, derive: {t: number($header.at)}"} {
		if b := batchOf(t, source, "x", `{}`, headers...); len(b.Times) != 1 || b.Times[0] != 7e6 {
			t.Errorf("%s: times %v, bad %v", source, b.Times, b.Bad)
		}
	}
}
