package records

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// The ids of the schemas in keyRegistry.
const (
	stringID = 1 + iota
	longID
	recordID
	nullableID
	bytesID
	jsonID
	unknownID
)

func keyRegistry(t *testing.T) *registry.Client {
	fake := srfake.NewRegistry()
	for id, text := range map[int]string{
		stringID: `"string"`, longID: `"long"`, nullableID: `["null","string"]`, bytesID: `"bytes"`,
		recordID: `{"type":"record","name":"Key","fields":[{"name":"site","type":"string"},{"name":"id","type":"int"}]}`,
	} {
		fake.SeedSchema("t-key", id, id, sr.Schema{Schema: text})
	}
	fake.SeedSchema("u-key", 1, jsonID, sr.Schema{Schema: `{}`, Type: sr.TypeJSON})
	server := httptest.NewServer(fake.Handler())
	t.Cleanup(server.Close)
	client, err := registry.New(connect.Open("source", server.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func withID(id int32, body string) string { return string(format.AppendHeader(nil, id)) + body }

// groupOf returns the group of a record of plain JSON, or why it has none. The record is decoded twice,
// since keys are remembered.
func groupOf(t *testing.T, keys *registry.Client, source, by string, r kgo.Record) (group string) {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, group_by: "+by+", source: {topics: t, format: json, "+source+"}}}")
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	s.PlainKeys = keys
	var to Buffer
	to.Reserve(2)
	r.Topic, r.Value, r.Timestamp = "t", []byte(`{"x":1}`), time.Unix(100, 0)
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{&r, &r}, &to); err != nil {
		t.Fatal(err)
	}
	if b := to.Batches[0]; len(b.Bad) == 0 {
		return string(stream.GroupValue(b.Texts[0][1]).AppendJSON(nil))
	}
	return "bad: " + to.Batches[0].Bad[0].Reason
}

func TestKeysOfEverySerializer(t *testing.T) {
	const object, schema = `"{\"id\":7,\"site\":\"a\"}"`, `{"schema":{"type":"string"},"payload":`
	known := keyRegistry(t)
	for _, c := range []struct {
		key, whole, field, value string
		needsRegistry            bool
	}{
		{key: "a", whole: `"a"`, field: "value", value: `"a"`},
		{key: "0012", whole: `"0012"`, field: "value", value: `"0012"`},
		{key: "dev\x00", whole: `"dev"`, field: "value", value: `"dev"`},
		{key: `{a`, whole: `"{a"`, field: "value", value: `"{a"`},
		{key: `["a", 1]`, whole: `"[\"a\", 1]"`, field: "id", value: `bad: cannot read the key: "[\"a\", 1]" is a single value`},
		{key: "", whole: `""`, field: "value", value: "null"},
		{key: `"\u00e9"`, whole: `"é"`, field: "value", value: `"é"`},
		{key: `"\"a\""`, whole: `"a"`, field: "value", value: `"a"`},
		{key: `{"site": "a", "id": 7}`, whole: object, field: "id", value: "7"},
		{key: `"{\"site\":\"a\",\"id\":7}"`, whole: object, field: "id", value: "7"},
		{key: schema + `"a"}`, whole: `"a"`, field: "value", value: `"a"`},
		{key: schema + `"a"}`, whole: `"a"`, field: "payload", value: `"a"`},
		{key: schema + `{"site":"a","id":7}}`, whole: object, field: "id", value: "7"},
		{key: schema + `{"site":"a","id":7}}`, whole: object, field: "payload.id", value: "7"},
		{key: `{"schema":null,"payload":null}`, whole: "null", field: "id", value: "null"},
		{key: withID(jsonID, `"a"`), whole: `"a"`, field: "value", value: `"a"`},
		{key: withID(jsonID, `"0123456789abcdef"`), whole: `"0123456789abcdef"`, field: "value", value: `"0123456789abcdef"`},
		{key: withID(jsonID, `100`), whole: `"100"`, field: "value", value: "100"},
		{key: withID(jsonID, `{"site":"a","id":7}`), whole: object, field: "site", value: `"a"`},
		{key: "\x00\x00\x00\x00" + withID(jsonID, `"a"`), whole: `"a"`, field: "value", value: `"a"`},
		{key: withID(stringID, "\x04ab"), whole: `"ab"`, field: "value", value: `"ab"`},
		{key: withID(unknownID, "\x02a"), whole: `"a"`, field: "value", value: `"a"`},
		{key: withID(nullableID, "\x02\x02a"), whole: `"a"`, field: "value", value: `"a"`},
		{key: withID(nullableID, "\x00"), whole: "null", field: "value", value: "null", needsRegistry: true},
		{key: withID(longID, "2"), whole: `"25"`, field: "value", value: "25", needsRegistry: true},
		{key: withID(recordID, "\x02a\x0e"), whole: object, field: "id", value: "7", needsRegistry: true},
		{key: withID(bytesID, "abc"), whole: `"abc"`, field: "value", value: `"abc"`, needsRegistry: true},
		{key: "\x00\x00\x00\x00\x00\x00\x00\xc8", whole: `"0x00000000000000c8"`, field: "value", value: "bad: cannot read the key: 0x00000000000000c8 is not a string. If it is the integer 200, write `key: int64`"},
		{key: "\x00\x00\x01\x8b\xcf\xe5\x68\x00", whole: `"0x0000018bcfe56800"`, field: "value", value: "bad: cannot read the key: "},
	} {
		for _, keys := range []*registry.Client{known, nil} {
			if keys == nil && c.needsRegistry {
				continue
			}
			r := kgo.Record{Key: []byte(c.key)}
			if got := groupOf(t, keys, "", "$key", r); got != c.whole {
				t.Errorf("%q, registry %t: $key is %s, want %s", c.key, keys != nil, got, c.whole)
			}
			if got := groupOf(t, keys, "", "$key."+c.field, r); !strings.HasPrefix(got, c.value) {
				t.Errorf("%q, registry %t: $key.%s is %s, want %s", c.key, keys != nil, c.field, got, c.value)
			}
		}
	}
}

func TestKeyWithIDInHeader(t *testing.T) {
	known := keyRegistry(t)
	for _, c := range []struct {
		id        int32
		key, want string
	}{{stringID, "\x02a", `"a"`}, {longID, "d", `"50"`}, {jsonID, `"a"`, `"a"`}, {stringID, "rewritten", `"rewritten"`}} {
		r := kgo.Record{Key: []byte(c.key), Headers: []kgo.RecordHeader{{Key: "__key_schema_id", Value: []byte(withID(c.id, ""))}}}
		if got := groupOf(t, known, "", "$key", r); got != c.want {
			t.Errorf("%q: got %s, want %s", c.key, got, c.want)
		}
	}
}

func TestIntegerKeys(t *testing.T) {
	for _, c := range []struct{ typ, key, want string }{
		{"int32", "\xff\xff\xff\x9c", "-100"},
		{"int64", "\x00\x00\x00\x00\x00\x00\x00\xc8", "200"},
		{"int64", withID(stringID, "\x04ab"), "17064290"},
		{"int64", "\x7f\xff\xff\xff\xff\xff\xff\xfe", "9223372036854775806"},
		{"int64", "", "null"},
		{"int64", "\x00\x00\x00\x01", "bad: cannot read the key: it has 4 bytes, so it is not an int64; write `key: int32` in the source"},
	} {
		for _, by := range []string{"$key", "$key.value"} {
			if got := groupOf(t, nil, "key: "+c.typ, by, kgo.Record{Key: []byte(c.key)}); got != c.want {
				t.Errorf("%q as %s: %s is %s, want %s", c.key, c.typ, by, got, c.want)
			}
		}
	}
}
