package kafka

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

func double(v float64) []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)) }

// framed puts a schema id before a body.
func framed(id int, body ...byte) []byte { return append(codec.AppendHeader(nil, int32(id)), body...) }

// putRaw writes a record to the topic mount.
func (w *world) putRaw(key, value []byte, headers ...kgo.RecordHeader) {
	w.t.Helper()
	if err := w.client.ProduceSync(w.t.Context(), &kgo.Record{Topic: "mount", Timestamp: epoch, Key: key, Value: value, Headers: headers}).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
}

// subject registers a schema under any subject.
func (w *world) subject(name, schema string) sr.SubjectSchema {
	w.t.Helper()
	client, err := sr.NewClient(sr.URLs(w.source))
	if err != nil {
		w.t.Fatal(err)
	}
	s, err := client.CreateSchema(w.t.Context(), name, sr.Schema{Schema: schema})
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

// bareWorld has topics without subjects.
func bareWorld(t *testing.T, names ...string) *world {
	topics := map[string]int32{}
	for _, name := range names {
		topics[name] = 1
	}
	w := newWorld(t, 1, topics)
	w.source = registryFor(t)
	return w
}

// wantReasons compares the reasons of the dead letters with parts of them.
func (w *world) wantReasons(want ...string) {
	w.t.Helper()
	r, err := newRun(w.config("reader"), w.plan(nil))
	if err != nil {
		w.t.Fatal(err)
	}
	defer r.close()
	var got []string
	for _, letter := range w.readAll(w.t.Context(), r, "p-dead-letter") {
		reason, _, _, _ := records.Origin(letter)
		got = append(got, reason)
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		w.t.Errorf("got the reasons %q, want %q", got, want)
	}
}

// asApicurio moves the source registry to Apicurio's path, and gives it one schema with a global id.
func (w *world) asApicurio(global int, schema string) {
	inner, _ := url.Parse(w.source)
	mux := http.NewServeMux()
	mux.Handle("/apis/ccompat/v7/", http.StripPrefix("/apis/ccompat/v7", httputil.NewSingleHostReverseProxy(inner)))
	mux.HandleFunc(fmt.Sprint("/apis/registry/v2/ids/globalIds/", global), func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, schema) })
	server := httptest.NewServer(mux)
	w.t.Cleanup(server.Close)
	w.source = server.URL
}

// The global id has the number of another schema's id. A body of 1.0 begins like the id 0.
func TestFramings(t *testing.T) {
	w := bareWorld(t, "mount")
	x := w.subject("x", record(`{"name":"x","type":"double"}`))
	w.asApicurio(x.ID, record(`{"name":"y","type":"double"}`))
	guid, _ := hex.DecodeString("01" + strings.ReplaceAll(x.GUID, "-", ""))
	long := binary.BigEndian.AppendUint64(nil, uint64(x.ID))
	w.putRaw(nil, double(1), kgo.RecordHeader{Key: "__value_schema_id", Value: guid})
	w.putRaw(nil, double(2), kgo.RecordHeader{Key: "__value_schema_id", Value: framed(x.ID)})
	w.putRaw(nil, double(4), kgo.RecordHeader{Key: "apicurio.value.contentId", Value: long})
	w.putRaw(nil, framed(x.ID, double(8)...), kgo.RecordHeader{Key: "apicurio.key.globalId", Value: long})
	w.putRaw(nil, double(16), kgo.RecordHeader{Key: "apicurio.value.globalId", Value: long})
	w.putRaw(nil, slices.Concat([]byte{0}, long, double(32)))

	w.putRaw(nil, framed(0, 0, 0, 0, 99))
	w.putRaw(nil, double(1), kgo.RecordHeader{Key: "__value_schema_id", Value: []byte("\x010123456789abcdef")})
	w.putRaw(nil, double(1), kgo.RecordHeader{Key: "apicurio.value.globalId", Value: []byte("7")})
	w.putRaw(nil, double(0.1), kgo.RecordHeader{Key: "content-type", Value: []byte("avro/binary+7")})
	for _, value := range []string{"\x03\x000123456789abcdef", "\xc3\x0101234567", "Obj\x01\x04", `[{"x":1}]`} {
		w.putRaw(nil, []byte(value))
	}
	for _, closeOpen := range []bool{false, true} { // the second run reads all records again
		if _, err := w.runAll(fmt.Sprintf(meansOf, ""), 1, closeOpen); err != nil {
			t.Fatal(err)
		}
	}
	w.wantLines("mount-aggregated", `mount {"count":6,"mean_x":3.75,"mean_y":24,"time":0.5}`)
	w.wantReasons("does not know schema id 99 (an Apicurio global id)", "does not know schema id 30313233-3435-3637-3839-616263646566",
		"header apicurio.value.globalId does not contain a schema id", "in the header content-type", "AWS Glue", "single-object", "container file", "write `format: json`")
}
