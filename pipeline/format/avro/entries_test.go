package avro

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// tagged is a record with tags of a type, and then the int x.
func tagged(t *testing.T, typ string) *format.Schema {
	return mustParse(t, `{"type":"record","name":"R","fields":[{"name":"tags","type":`+typ+`},{"name":"x","type":"int"}]}`)
}

// Each group is written to a sink too, and read from there as a second stage would.
func TestAllEntries(t *testing.T) {
	const texts = `{"type":"map","values":"string"}`
	for _, c := range []struct{ typ, body, want, inSink string }{
		{texts, "\x04\x02b\x022\x02a\x021\x00", `{"a":"1","b":"2"}`, ""},
		{texts, "\x01\x08\x02a\x020\x04\x02b\x022\x02a\x021\x00", `{"a":"1","b":"2"}`, ""}, // two blocks, and a twice
		{texts, "\x00", `{}`, ""},
		{`["null",` + texts + `]`, "\x00", `null`, ""},
		{`["null",{"type":"map","values":["null","long","boolean"]}]`, "\x02\x06\x02c\x04\x01\x02b\x00\x02a\x02\x0e\x00", `{"a":7,"c":true}`, ""},
		{`{"type":"map","values":"double"}`, "\x02\x02a\x00\x00\x00\x00\x00\x00\xf0\x3f\x00", `{"a":1}`, ""},
		{
			`{"type":"record","name":"T","fields":[{"name":"z","type":{"type":"enum","name":"E","symbols":["A","B"]}},{"name":"n","type":["null","string"]},{"name":"a","type":"int"}]}`,
			"\x02\x00\x02", `{"a":1,"z":"B"}`, "",
		},
		{`{"type":"map","values":{"type":"array","items":` + texts + `}}`, "\x02\x02a\x02\x02\x02b\x02c\x00\x00\x00", `{"a":[{"b":"c"}]}`, `{"a":"[{\"b\":\"c\"}]"}`},
	} {
		schema, body := tagged(t, c.typ), []byte(c.body+"\x06")
		want := []stream.Column{{Path: "tags", Form: stream.Entries}, {Path: "x"}, {Path: "tags.none", Form: stream.Key, Slot: 1, Optional: true}}
		b, err := decodeRow(schema, want, body)
		if err != nil {
			t.Fatalf("%s: %v", c.typ, err)
		}
		group := stream.GroupValue(b.Texts[0][0])
		if got := string(group.AppendJSON(nil)); got != c.want || b.Numbers[0][0] != 3 {
			t.Errorf("%s: got %s and x = %v, want %s", c.typ, got, b.Numbers[0][0], c.want)
		}
		if c.inSink == "" {
			c.inSink = c.want
		}
		if got := throughSink(t, schema, group); got != c.inSink {
			t.Errorf("%s: the sink has %s, want %s", c.typ, got, c.inSink)
		}
		for n := range body {
			if _, err := decodeRow(schema, want, body[:n]); !errors.Is(err, stream.ErrMismatch) {
				t.Errorf("%s, cut at %d: got %v", c.typ, n, err)
			}
		}
	}
}

func throughSink(t *testing.T, source *format.Schema, group stream.GroupValue) string {
	info, _, _ := source.Field("tags")
	out := stream.Output{Group: []stream.GroupField{{Name: "tags", Entries: true, Types: info.KeyTypes}}}
	sink, err := SinkSchema("t", spec.Sink{}, out)
	if err != nil {
		t.Fatal(err)
	}
	if kept, _, _ := sink.Field("tags"); !slices.Equal(kept.KeyTypes, info.KeyTypes) {
		t.Errorf("the sink has the types %c, want %c", kept.KeyTypes, info.KeyTypes)
	}
	body := NewEncoder(1, out, spec.NullsUnion).Append(nil, &stream.Result{Group: []stream.GroupValue{group}})[5:]
	if _, err := decodeTwmb(sink.Text(), body); err != nil {
		t.Errorf("another decoder: %v", err)
	}
	b, err := decodeRow(sink, []stream.Column{{Path: "tags", Form: stream.Entries}}, body)
	if err != nil {
		t.Fatal(err)
	}
	return string(stream.GroupValue(b.Texts[0][0]).AppendJSON(nil))
}

func TestEntriesThatAreRefused(t *testing.T) {
	for _, c := range []struct{ typ, body, want string }{
		{`"string"`, "", "field tags is of type string, not a map or a record"},
		{`{"type":"map","values":"bytes"}`, "", "not a map or a record without bytes"},
		{`{"type":"map","values":"int"}`, "\x02\x02\xff\x00\x00", "field tags: the name or string value of an entry is not valid UTF-8"},
		{`{"type":"map","values":{"type":"array","items":"null"}}`, "\x02\x00\xfe\xff\xff\xff\x0f", "field tags: the value has too many entries"},
		{`{"type":"record","name":"T","fields":[{"name":"t","type":["null","T"]}]}`, strings.Repeat("\x02", 20), "field tags: its entries are nested more than 16 levels deep"},
	} {
		if _, err := decodeRow(tagged(t, c.typ), []stream.Column{{Path: "tags", Form: stream.Entries}}, []byte(c.body)); !strings.Contains(errorText(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.typ, err, c.want)
		}
	}
}

// A sink whose entries get a further type still reads its older results.
func TestEntriesGetFurtherTypes(t *testing.T) {
	schema := func(types ...stream.KeyType) *format.Schema {
		s, err := SinkSchema("t", spec.Sink{}, stream.Output{Group: []stream.GroupField{{Name: "tags", Entries: true, Types: types}}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	if err := Compatible(schema(stream.KeyInteger, stream.KeyText), schema(stream.KeyText)); err != nil {
		t.Error(err)
	}
}
