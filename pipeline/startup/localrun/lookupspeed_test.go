package localrun

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

const millionRows = 1_000_000

// backlogClock is the clock time in ns, at which all records of the benchmarks are a backlog.
var backlogClock = now.Add(24 * time.Hour).UnixNano()

// meterTable returns a table of a million meters at 100 sites, in the form that loadWithTables takes.
func meterTable() string {
	var table strings.Builder
	table.WriteString("name,id,site,from")
	for i := range millionRows {
		fmt.Fprintf(&table, "|meter-%07d,%[1]d,site-%02d,2020-01-01", i, i%100)
	}
	return table.String()
}

// BenchmarkLookup groups by one of 100 sites, which comes either from the record or from a table of a million rows with
// uniformly random keys. It decodes and aggregates Avro but fetches nothing, so a worker has a better ratio. The two plans
// take turns, and the lower quartiles of their batches are compared, which other processes hardly affect.
func BenchmarkLookup(b *testing.B) {
	table := meterTable()
	const pipeline = "source: {topics: a, fields: ['v*'], %s}, window: 1s, operations: [count, min, max, mean, stdev], group_by: %s"
	for _, c := range [][2]string{{"string", "name"}, {"integer", "id"}, {"since", "name, since: from"}} {
		b.Run(c[0], func(b *testing.B) {
			without := timedBatches(b, loadWithTables(b, fmt.Sprintf(pipeline, "", "site")))
			heapBefore := liveHeap()
			with := timedBatches(b, loadWithTables(b, fmt.Sprintf(pipeline, "lookup: {m: {file: 0.csv, key: "+c[1]+"}}", "m.site"), table))
			memory := liveHeap() - heapBefore
			var plain, joined []float64
			for b.Loop() {
				plain = append(plain, without())
				joined = append(joined, with())
			}
			slices.Sort(plain)
			slices.Sort(joined)
			b.ReportMetric(plain[b.N/4], "ns/record-without")
			b.ReportMetric(joined[b.N/4], "ns/record")
			b.ReportMetric(plain[b.N/4]/joined[b.N/4], "ratio")
			b.ReportMetric(memory/1e6, "MB")
		})
	}
}

// liveHeap returns the bytes that are in use.
func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // The contents of a sync.Pool survive one collection.
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// timedBatches returns a function that runs the next batch through a pipeline, and returns the ns for each record.
func timedBatches(b *testing.B, p spec.Pipeline) func() float64 {
	plan, err := planner.Compile(p, planner.Options{})
	mustSucceed(b, err)
	text := `{"type":"record","name":"r","fields":[`
	for i := range 10 {
		text += fmt.Sprintf(`{"name":"v%d","type":"double"},`, i)
	}
	text += `{"name":"id","type":"long"},{"name":"name","type":"string"},{"name":"site","type":"string"}]}`
	schemas := NewRegistry()
	schemaID, err := schemas.Register("AVRO", text, nil)
	mustSucceed(b, err)
	serde := records.New(plan, []*registry.Client{schemas.Client}, nil, slog.New(slog.DiscardHandler))
	d, err := newDriver(plan, map[string]int32{"a": 1}, nil, backlogClock, false, func(*engine.Commit) error { return nil })
	mustSucceed(b, err)

	random := rand.New(rand.NewPCG(1, 2))
	batch := make([]*kgo.Record, BatchRecords)
	for i := range batch {
		batch[i] = &kgo.Record{Topic: "a", Offset: int64(i - BatchRecords)}
	}
	var buffer records.Buffer
	return func() float64 {
		for _, r := range batch {
			id := random.Int64N(millionRows)
			r.Offset += BatchRecords
			r.Timestamp = now.Add(time.Duration(r.Offset/10) * time.Millisecond)
			r.Value = avro.AppendDoubles(r.Value[:0], schemaID, random.Float64(), 1, 2, 3, 4, 5, 6, 7, 8, 9)
			r.Value = binary.AppendVarint(r.Value, id)
			r.Value = fmt.Appendf(r.Value, "\x1ameter-%07d\x0esite-%02d", id, id%100) // Each string follows its length.
		}
		began := time.Now()
		buffer.Reset()
		buffer.Reserve(len(batch))
		mustSucceed(b, serde.Decode(b.Context(), stream.Partition{Topic: "a"}, batch, &buffer))
		mustSucceed(b, d.feed(backlogClock, false, buffer.Batches, spans.News{}))
		if len(buffer.Batches[0].Bad) > 0 || d.Worker.TakeMisses() != nil {
			b.Fatal("some records were not joined")
		}
		return float64(time.Since(began)) / BatchRecords
	}
}
