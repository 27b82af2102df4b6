package records

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// encodes returns a serde with two sinks, of one field and of three.
func encodes(t *testing.T) *Serde {
	t.Helper()
	sink := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.HasPrefix(r.URL.Path, "/subjects/") {
			_, _ = io.WriteString(w, `{"id":7}`) // the client sees what is cut short
			return
		}
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error_code":40401,"message":"Subject not found"}`)
	}))
	t.Cleanup(sink.Close)
	log := slog.New(slog.DiscardHandler)
	client, err := registry.New(connect.Open("sink", sink.URL), log)
	if err != nil {
		t.Fatal(err)
	}
	s := New(testkit.Parsed(t, `
pipelines:
  t:
    source: src-*
    window: 1s
    operations: [sum]
`), []*registry.Client{nil}, client, log)
	for topic, fields := range map[string]int{"src-a": 1, "src-b": 3} {
		schema, err := avro.ExampleSchema(topic, fields)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Describe(t.Context(), topic, 1, schema); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// resultsOf makes up results of both sinks, with all of their fields or fewer.
func resultsOf(g *rand.Rand, n int) []stream.Result {
	results := make([]stream.Result, n)
	for i := range results {
		r := &results[i]
		sink, width := "src-a-aggregated", 1
		if g.IntN(3) == 0 {
			sink, width = "src-b-aggregated", g.IntN(4)
		}
		start := int64(1_700_000_000e9) + g.Int64N(1e9)
		*r = stream.Result{Sink: sink, Key: strconv.Itoa(g.Int()), Start: start, End: start + 1e9, Count: g.Int64N(1e6), Fields: [][]float64{make([]float64, width)}}
		for j := range r.Fields[0] {
			r.Fields[0][j] = g.NormFloat64()
		}
	}
	return results
}

// encodePlainly does the same as encode, without reusing memory.
func encodePlainly(t *testing.T, s *Serde, results []stream.Result) (all []*kgo.Record) {
	for _, r := range results {
		encoder, err := s.encoding(context.Background(), s.bySink[r.Sink], r.Sink)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, &kgo.Record{
			Topic: r.Sink, Key: []byte(r.Key), Value: encoder.Append(nil, &r), Timestamp: time.Unix(0, (r.Start+r.End)/2),
			Headers: []kgo.RecordHeader{
				{Key: HeaderPipeline, Value: []byte(s.plan.Spec.Name)},
				{Key: HeaderWindowEnd, Value: []byte(fmt.Sprint(r.End / 1e6))},
			},
		})
	}
	return all
}

// A commit's records are those of its results, whatever commits used the same memory
// before, and whatever happens to the results afterwards.
func TestEncodeInto(t *testing.T) {
	s := encodes(t)
	g := rand.New(rand.NewPCG(30, 1))
	var out Outgoing
	for _, n := range []int{10, 3, 500, 0, 40, 501, 6000, 20, 9000} {
		results := resultsOf(g, n)
		want := encodePlainly(t, s, results)
		if err := s.Encode(context.Background(), results, &out); err != nil {
			t.Fatal(err)
		}
		for i := range results {
			for _, f := range results[i].Fields {
				clear(f)
			}
		}
		clear(results)
		if !slices.EqualFunc(out.All, want, func(a, b *kgo.Record) bool { return reflect.DeepEqual(a, b) }) {
			t.Fatalf("%d results are written otherwise", n)
		}
		for _, rec := range out.All {
			rec.Offset, rec.Context = 77, context.Background() // as kgo changes them
		}
	}
	if out.filled < 2 || out.filled != len(out.blocks) {
		t.Errorf("the largest commit filled %d of %d blocks, want several, and all", out.filled, len(out.blocks))
	}
}

// If the memory is large enough, nothing is allocated for a result.
func TestEncodeAllocatesNothing(t *testing.T) {
	s := encodes(t)
	results := resultsOf(rand.New(rand.NewPCG(30, 2)), 1000)
	var out Outgoing
	allocated := testing.AllocsPerRun(20, func() {
		if err := s.Encode(context.Background(), results, &out); err != nil {
			t.Fatal(err)
		}
	})
	if allocated > 5 {
		t.Errorf("%v allocations for a commit of 1000 results", allocated)
	}
}

// A result has the time of its window's middle. Brokers refuse a time that is far ahead, so a long
// window that is written early has an earlier time, which is in the window, too.
func TestTimestampOfResult(t *testing.T) {
	now := time.Date(2026, 3, 1, 1, 0, 0, 0, time.UTC)
	for size, want := range map[time.Duration]time.Duration{ // from an hour ago, when the window began
		time.Second:    time.Second / 2,
		3 * time.Hour:  90 * time.Minute,
		24 * time.Hour: 90 * time.Minute,
	} {
		began := now.Add(-time.Hour)
		o := Outgoing{now: now.UnixNano()}
		r := stream.Result{Start: began.UnixNano(), End: began.Add(size).UnixNano()}
		if got := time.Unix(0, o.stamp(&r)).Sub(began); got != want {
			t.Errorf("window of %v: the result is stamped %v after its start, want %v", size, got, want)
		}
	}
}

// Results give the same records if they get their values after Prepare, and are encoded in parts.
func TestEncodeInParts(t *testing.T) {
	s, g := encodes(t), rand.New(rand.NewPCG(30, 2))
	var out Outgoing
	for _, n := range []int{300, 1, 80} {
		whole, listed := resultsOf(g, n), make([]stream.Result, n)
		for i, r := range whole {
			listed[i].Sink = r.Sink
		}
		if err := s.Prepare(t.Context(), listed, &out); err != nil {
			t.Fatal(err)
		}
		for done := 0; done < n; {
			done = min(done+g.IntN(9), n)
			s.EncodeThrough(whole[:done], &out)
		}
		if !reflect.DeepEqual(out.All, encodePlainly(t, s, whole)) {
			t.Errorf("%d results give other records in parts", n)
		}
	}
}

// A result has the same record as if it were alone, although neighbours in one window share their headers. A header
// that is appended to one record does not reach another.
func TestSharedHeaders(t *testing.T) {
	s := encodes(t)
	g := rand.New(rand.NewPCG(58, 1))
	encode := func(results []stream.Result) []*kgo.Record {
		var out Outgoing
		if err := s.Prepare(t.Context(), results, &out); err != nil {
			t.Fatal(err)
		}
		out.sinkTime = spec.SinkTimeEnd
		s.EncodeThrough(results, &out)
		for _, r := range out.All {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "own", Value: r.Key})
		}
		return out.All
	}
	results := resultsOf(g, 500)
	for i := range results {
		r := &results[i]
		r.Start = g.Int64N(2) * 1e9
		r.End = 2e9 + g.Int64N(2)*1e9
		r.After = g.Int64N(2) * 1e9
		r.Shard = []string{"", "src-a/1"}[g.IntN(2)]
	}
	for i, got := range encode(results) {
		if want := encode(results[i : i+1])[0]; !reflect.DeepEqual(got, want) {
			t.Fatalf("result %d: got %+v, want %+v", i, got, want)
		}
	}
}
