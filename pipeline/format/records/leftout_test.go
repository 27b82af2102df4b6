package records

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestLeftOutRecordsKeepTheirTime checks that a record which where leaves out is a row with its event time,
// also if a listed field cannot be read. Only rows move the watermark.
func TestLeftOutRecordsKeepTheirTime(t *testing.T) {
	client := registryOf(t, `{"name":"kind","type":"string"},{"name":"x","type":"string"},{"name":"at","type":"long"}`)
	f := func(source, value, want string) {
		t.Helper()
		plan := testkit.Parsed(t, `pipelines: {p: {window: 1s, operations: sum, source: {topics: t, fields: x, where: 'kind == "a"', `+source+"}}}")
		s, id := New(plan, []*registry.Client{client}, nil, slog.New(slog.DiscardHandler)), stream.Partition{Topic: "t"}
		s.Count = func(string) int { return 1 }
		for _, d := range []*Decoder{s.NewDecoder(), s.NewDecoder()} { // the second one gets copies
			var to Buffer
			to.Reserve(1)
			if err := d.Decode(t.Context(), id, []*kgo.Record{{Topic: "t", Value: []byte(value), Timestamp: time.Unix(100, 0)}}, &to); err != nil {
				t.Fatal(err)
			}
			b, got := &to.Batches[0], "bad"
			if len(b.Bad) == 0 {
				where := plan.Sources[0].NewDeriver()
				where.Derive(b)
				got = fmt.Sprintf("a row at %d s, passes: %v", b.Times[0]/1e9, where.Pass()[0] == 1)
			} else if b.Bad[0].LeftOut {
				got = "left out without a time"
			}
			if got != want {
				t.Errorf("%s, %q: got %s, want %s", source, value, got, want)
			}
		}
	}
	avro := func(kind string) string { return string(format.AppendHeader(nil, 1)) + "\x02" + kind + "\x04on\x0e" }
	f("", avro("b"), "a row at 100 s, passes: false")
	f("time: at", avro("b"), "a row at 7 s, passes: false")
	f("time: next, derive: {next: at + 1}", avro("b"), "a row at 8 s, passes: false")
	f("time: other", avro("b"), "left out without a time")
	f("time: at", avro("a"), "bad")
	f("format: json", `{"kind":"b","x":"on"}`, "a row at 100 s, passes: false")
	f("format: json, time: at", `{"kind":"b","x":"on","at":7}`, "a row at 7 s, passes: false")
	f("format: json, time: at", `{"kind":"b","x":"on","at":"never"}`, "left out without a time")
	f("format: json, time: at", `{"kind":"a","x":"on","at":7}`, "bad")
	f("format: influx", `m,kind=b x="on" 7000000000`, "a row at 7 s, passes: false")
}

// TestLeftOutRecordsDeclareNothing checks that where comes first in the topic of window.from too.
func TestLeftOutRecordsDeclareNothing(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: t, format: json}, operations: sum,
  window: {from: {topic: s, where: 'kind == "a"'}, start: begin, end: end, keep: name}}}`)
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	for _, value := range []string{`{"kind":"b","end":7}`, `{"kind":"b","end":7,"name":[]}`} {
		got, err := s.DecodeSpans(t.Context(), []*kgo.Record{{Topic: "s", Value: []byte(value), Timestamp: time.Unix(100, 0)}})
		if len(got) > 0 || err != nil {
			t.Errorf("%s declares %v, %v", value, got, err)
		}
	}
}
