package records

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Several goroutines decode records of one shard at once, each with its own decoder. Fields join
// meanwhile, and each goroutine meets them in another order. Every value is in its column.
func TestDecodersAtOnce(t *testing.T) {
	plan := testkit.Parsed(t, `
pipelines:
  p:
    source: {topics: [t], format: json}
    window: 1s
    operations: [sum]
`)
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	const rounds, each, fields = 20, 50, 60
	var all sync.WaitGroup
	for id := range int32(4) {
		all.Go(func() {
			d, r, p := s.NewDecoder(), rand.New(rand.NewPCG(3, uint64(id))), &Buffer{}
			for from := int64(0); from < rounds*each; from += each {
				var records []*kgo.Record
				var names []string
				for i := range int64(each) {
					names = append(names, fmt.Sprint("f", r.IntN(fields)))
					records = append(records, &kgo.Record{Topic: "t", Partition: id, Offset: from + i, Timestamp: time.UnixMilli(1e12), Value: fmt.Appendf(nil, `{"%s":%d}`, names[i], from+i)})
				}
				p.Reset()
				p.Reserve(each)
				if err := d.Decode(t.Context(), stream.Partition{Topic: "t", ID: id}, records, p); err != nil {
					t.Error(err)
					return
				}
				if wrong := misread(&p.Batches[0], names); wrong != "" {
					t.Errorf("partition %d from offset %d: %s", id, from, wrong)
					return
				}
			}
		})
	}
	all.Wait()
	if n := len(s.of("t").layouts[0].Fields); n != fields {
		t.Errorf("%d fields joined, want %d", n, fields)
	}
}

// misread compares a batch with its records, each of which has its offset in the field of that
// name alone.
func misread(b *stream.Batch, names []string) string {
	if len(b.Offsets) != len(names) || len(b.Bad) > 0 {
		return fmt.Sprintf("%d rows and %d bad records of %d", len(b.Offsets), len(b.Bad), len(names))
	}
	found := 0
	for _, f := range b.Fields {
		for row, v := range b.Numbers[f.Slot] {
			switch {
			case v != v:
			case f.Path != names[row] || v != float64(b.Offsets[row]):
				return fmt.Sprintf("row %d has %v in %s, not its offset in %s", row, v, f.Path, names[row])
			default:
				found++
			}
		}
	}
	if found != len(names) {
		return fmt.Sprintf("%d values in %d rows", found, len(names))
	}
	return ""
}

// Two decoders ask for one schema at once, and only one node of the registry has it yet. The decoder
// that gets the schema uses it, though the other has noted meanwhile that the id is unknown.
func TestSchemaThatOneDecoderGets(t *testing.T) {
	asked, answer := make(chan struct{}), make(chan struct{})
	var taken atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if taken.Swap(true) {
			http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
			return
		}
		close(asked)
		<-answer
		fmt.Fprintf(w, `{"schema":%q}`, `{"type":"record","name":"R","fields":[{"name":"v","type":"int"}]}`)
	}))
	defer server.Close()
	log := slog.New(slog.DiscardHandler)
	source, err := registry.New(connect.Open("source", server.URL), log)
	if err != nil {
		t.Fatal(err)
	}
	s := New(testkit.Parsed(t, "pipelines: {p: {source: t, window: 1s, operations: [sum]}}"), []*registry.Client{source}, nil, log)
	decode := func(rows int) {
		p, r := &Buffer{}, &kgo.Record{Topic: "t", Timestamp: time.UnixMilli(1e12), Value: append(format.AppendHeader(nil, 5), 2)}
		p.Reserve(1)
		if err := s.NewDecoder().Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{r}, p); err != nil || len(p.Batches[0].Offsets) != rows {
			t.Errorf("want %d rows; bad records: %v, error: %v", rows, p.Batches[0].Bad, err)
		}
	}
	var lucky sync.WaitGroup
	lucky.Go(func() { decode(1) })
	<-asked
	decode(0)
	close(answer)
	lucky.Wait()
	decode(1)
}
