package records

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// protobufRegistry has one schema under every id.
func protobufRegistry(t *testing.T, schema string) *registry.Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]string{"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; ` + schema})
	}))
	t.Cleanup(server.Close)
	client, err := registry.New(connect.Open("source", server.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// decodeProtobuf returns the field x of records, the reasons of the bad ones, and the log.
func decodeProtobuf(t *testing.T, schema string, records ...*kgo.Record) (got, log string) {
	t.Helper()
	var logged bytes.Buffer
	client, logger := protobufRegistry(t, schema), slog.New(slog.NewTextHandler(&logged, nil))
	for i, r := range records {
		r.Topic, r.Offset, r.Timestamp = "t", int64(i), time.Unix(1_700_000_000, 0)
	}
	var rows Buffer
	rows.Reserve(len(records))
	s := New(testkit.Parsed(t, `pipelines: {p: {source: {topics: t}, window: 1s, operations: sum}}`), []*registry.Client{client}, nil, logger)
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, records, &rows); err != nil {
		t.Fatal(err)
	}
	b := rows.Batches[0]
	got = fmt.Sprint(b.Numbers[0][:len(b.Offsets)])
	for _, bad := range b.Bad {
		got += " " + bad.Reason
	}
	return got, logged.String()
}

func with(value string, headers ...string) *kgo.Record {
	r := &kgo.Record{Value: append([]byte{}, value...)}
	for i := 0; i < len(headers); i += 2 {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: headers[i], Value: []byte(headers[i+1])})
	}
	return r
}

// Each record follows one whose decoder must not be taken for it. The check serializers has the real writers.
func TestProtobufFramings(t *testing.T) {
	const id, guid, name, second = "\x00\x00\x00\x00\x07", "\x010123456789abcdef", "\x07\x0a\x05Press", "\x02\x02"
	apicurio := []string{"apicurio.value.contentId", "\x00\x00\x00" + id, "apicurio.protobuf.type", "Press"}
	got, log := decodeProtobuf(t, `message Key { int32 x = 1; } message Press { int32 x = 2; }`,
		with("\x08\x01", "__value_schema_id", guid+"\x00"),
		with("\x10\x02", "__value_schema_id", guid+second),
		with("\x10\x03", "__value_schema_id", id+second),
		with(id+second+"\x10\x04"),
		with(id+name+"\x10\x05"),
		with(id+name+second+"\x10\x06"),
		with("\x10\x07", apicurio...),
		with(name+"\x10\x08", apicurio...),
		with(name+second+"\x10\x09", apicurio...),
		with(second+"\x10\x0a", apicurio...),
		with("", apicurio...),
		with("\x10\x01", "__value_schema_id", id+"\x02\x04"),
	)
	const want = "[1 2 3 4 5 6 7 8 9 10 0] schema id 7: the schema has no message at the message indexes [2]"
	if got != want || strings.Contains(log, "two messages") {
		t.Errorf("got %s, want %s; the log: %s", got, want, log)
	}
}

func TestDoubtfulIndexesAreWarnedOf(t *testing.T) {
	const schema = `message A { map<string, int32> m = 1; message B { int32 x = 1; } message C { int32 x = 2; } }`
	const id, certain, doubtful = "\x00\x00\x00\x00\x07", "\x04\x00\x00", "\x04\x00\x02"
	for _, r := range []*kgo.Record{with(id + doubtful), with("", "__value_schema_id", id+doubtful)} {
		if _, log := decodeProtobuf(t, schema, r); !strings.Contains(log, "read=A.C other=A.B") {
			t.Errorf("no warning: %s", log)
		}
	}
	if _, log := decodeProtobuf(t, schema, with(id+certain)); strings.Contains(log, "two messages") {
		t.Errorf("a warning: %s", log)
	}
}

// A message of zeros has no bytes. With its id in a header, nothing is left of such a key.
func TestEmptyProtobufKey(t *testing.T) {
	keys := NewKeys(protobufRegistry(t, `message Key { int32 id = 1; }`), "t")
	for _, c := range []struct {
		key  []byte
		want string
	}{{nil, ""}, {[]byte{}, `{"id":0}`}, {[]byte{8, 1}, `{"id":1}`}} {
		r := with("", "__key_schema_id", "\x00\x00\x00\x00\x07\x00")
		r.Key = c.key
		if got, err := keys.Text(t.Context(), r); string(got) != c.want {
			t.Errorf("%x: got %s, %v, want %s", c.key, got, err, c.want)
		}
	}
}
