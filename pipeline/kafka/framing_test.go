package kafka_test

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// wantReasons compares the reasons of the dead letters with parts of them.
func wantReasons(w *world.World, want ...string) {
	w.T.Helper()
	var got []string
	for _, letter := range w.InOrder("p-dead-letter") {
		reason, _, _, _ := records.Origin(letter)
		got = append(got, reason)
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		w.T.Errorf("got the reasons %q, want %q", got, want)
	}
}

// asApicurio moves the source registry to Apicurio's path, and gives it one schema with a global id.
func asApicurio(w *world.World, global int, schema string) {
	inner, _ := url.Parse(w.Source)
	mux := http.NewServeMux()
	mux.Handle("/apis/ccompat/v7/", http.StripPrefix("/apis/ccompat/v7", httputil.NewSingleHostReverseProxy(inner)))
	mux.HandleFunc(fmt.Sprint("/apis/registry/v2/ids/globalIds/", global), func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, schema) })
	server := httptest.NewServer(mux)
	w.T.Cleanup(server.Close)
	w.Source = server.URL
}

// The global id has the number of another schema's id. A body of 1.0 begins like the id 0.
func TestFramings(t *testing.T) {
	w := world.NewBare(t, "mount")
	x := w.Subject("x", world.Record(`{"name":"x","type":"double"}`))
	asApicurio(w, x.ID, world.Record(`{"name":"y","type":"double"}`))
	guid, _ := hex.DecodeString("01" + strings.ReplaceAll(x.GUID, "-", ""))
	long := binary.BigEndian.AppendUint64(nil, uint64(x.ID))
	w.PutRaw(nil, world.Double(1), kgo.RecordHeader{Key: "__value_schema_id", Value: guid})
	w.PutRaw(nil, world.Double(2), kgo.RecordHeader{Key: "__value_schema_id", Value: world.Framed(x.ID)})
	w.PutRaw(nil, world.Double(4), kgo.RecordHeader{Key: "apicurio.value.contentId", Value: long})
	w.PutRaw(nil, world.Framed(x.ID, world.Double(8)...), kgo.RecordHeader{Key: "apicurio.key.globalId", Value: long})
	w.PutRaw(nil, world.Double(16), kgo.RecordHeader{Key: "apicurio.value.globalId", Value: long})
	w.PutRaw(nil, slices.Concat([]byte{0}, long, world.Double(32)))

	w.PutRaw(nil, world.Framed(0, 0, 0, 0, 99))
	w.PutRaw(nil, world.Double(1), kgo.RecordHeader{Key: "__value_schema_id", Value: []byte("\x010123456789abcdef")})
	w.PutRaw(nil, world.Double(1), kgo.RecordHeader{Key: "apicurio.value.globalId", Value: []byte("7")})
	w.PutRaw(nil, world.Double(0.1), kgo.RecordHeader{Key: "content-type", Value: []byte("avro/binary+7")})
	for _, value := range []string{"\x03\x000123456789abcdef", "\xc3\x0101234567", "Obj\x01\x04", `[{"x":1}]`} {
		w.PutRaw(nil, []byte(value))
	}
	for _, closeOpen := range []bool{false, true} { // the second run reads all records again
		if _, err := program.RunAll(w, fmt.Sprintf(world.MeansOf, ""), 1, closeOpen); err != nil {
			t.Fatal(err)
		}
	}
	w.WantLines("mount-aggregated", `mount {"count":6,"mean_x":3.75,"mean_y":24,"time":0.5}`)
	wantReasons(w, "does not know schema id 99 (an Apicurio global id)", "does not know schema id 30313233-3435-3637-3839-616263646566",
		"header apicurio.value.globalId does not contain a schema id", "in the header content-type", "AWS Glue", "single-object", "container file", "write `format: json`")
}
