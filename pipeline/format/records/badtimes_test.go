package records

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A bad record keeps the event times that can be read, so that only their windows get a warning.
func TestBadRecordsKeepTheirTimes(t *testing.T) {
	client := registryOf(t, `{"name":"x","type":"string"},{"name":"at","type":"long"}`)
	f := func(source, value string, wantSeconds ...int64) {
		t.Helper()
		plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, source: {topics: t, fields: x, "+source+"}}}")
		serde := New(plan, []*registry.Client{client}, nil, slog.New(slog.DiscardHandler))
		serde.Count = func(string) int { return 1 }
		record := &kgo.Record{
			Topic:     "t",
			Value:     []byte(value),
			Timestamp: time.Unix(100, 0),
			Headers:   []kgo.RecordHeader{{Key: "sent", Value: []byte("9")}},
		}
		for _, d := range []*Decoder{serde.NewDecoder(), serde.NewDecoder()} { // The second one gets copies.
			var to Buffer
			to.Reserve(1)
			if err := d.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{record}, &to); err != nil {
				t.Fatal(err)
			}
			bad := to.Batches[0].Bad
			if len(bad) != 1 || bad[0].Timestamp != 100e9 {
				t.Fatalf("%s, %q: the bad records are %+v, want one with its timestamp", source, value, bad)
			}
			var got []int64
			for _, eventTime := range bad[0].Times {
				got = append(got, eventTime/1e9)
			}
			if !slices.Equal(got, wantSeconds) {
				t.Errorf("%s, %q: the times are %v, want %v", source, value, got, wantSeconds)
			}
		}
	}
	avro := string(format.AppendHeader(nil, 1)) + "\x04on\x0e"
	f("time: at", avro, 7)
	f("time: next, derive: {next: at + 1}", avro, 8)
	f("time: other", avro)
	f("time: at", "no schema id")

	f("format: json", `{"x":"on","at":7}`)
	f("format: json, time: at", `{"x":"on","at":7}`, 7)
	f("format: json, time: $header.sent", `{"x":"on"}`, 9)
	f("format: json, time: at", `{"x":1,"at":"never"}`)
	f("format: json, time: at", `{"x":1}`)
	f("format: json, time: at", `{"at":7,"x":`)
	f("format: json, time: at", `[{"x":1,"at":7},{"x":"on","at":50}]`, 7, 50)
	f("format: json, time: at", `[{"x":1,"at":7},{"x":1}]`)
	f("format: json, within: data, time: at", `{"data":{"x":"on","at":7}}`, 7)
	f("format: json, within: data, time: $record.at", `{"at":7,"data":[{"x":1},{"x":"on"}]}`, 7)
	f("format: json, within: data, time: $record.at", `{"data":[{"x":1},{"x":1}]}`)

	f("format: influx", `m x="on" 7000000000`, 7)
	f("format: influx", `m x="on"`, 100)
	f("format: influx", "m x=1 7000000000\nm x=")
}
