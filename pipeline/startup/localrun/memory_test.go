package localrun

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file measures the sizes in docs/operations/sizing.md. Each benchmark makes many items of one kind, checks that
// they are all held, and divides the growth of the live heap by their number. Its running time means nothing, so
// `make check NAME=sizing SIZE=full` runs it only once.

// memoryCase fills one window with JSON records, partition by partition. The groups of a partition get their records
// in turn, and each has a key of 8 bytes.
type memoryCase struct {
	name string
	// source and pipeline are settings in YAML. With a window of an hour, which needs a single partition here, the case
	// also measures a snapshot.
	source, pipeline             string
	partitions, groups, perState int                // perState is the number of records in each group state
	fields                       func(i int) string // returns the JSON members of record i, apart from its group
	item                         memoryItem
}

// memoryItem is what a case divides the bytes by.
type memoryItem struct {
	name string
	// perRecord is how many items each record adds. It is 0 for group states.
	perRecord int
	// held counts the items, given the worker's status while the window was open, and the window's results.
	held func(engine.Status, []stream.Result) int
}

var (
	groupState    = memoryItem{"state", 0, func(s engine.Status, _ []stream.Result) int { return s.Cells }}
	keptValue     = memoryItem{"value", 1, func(s engine.Status, _ []stream.Result) int { return int(s.Samples) }}
	rememberedRow = memoryItem{"row", 1, func(s engine.Status, _ []stream.Result) int { return int(s.Identities) }}
	distinctValue = memoryItem{"value", 1, sumOfFirstAggregate}
	listItem      = memoryItem{"item", 1, sumOfListLengths}
	arrayElement  = memoryItem{"element", arrayLength, sumOfArrayCounts}
)

const (
	arrayLength = 100
	onlyCount   = "aggregates: {n: count()}"
	statistics  = "operations: [count, min, max, mean, stdev]"
	tenFields   = "fields: ['v*']"
	arrayField  = "fields: ['v[:]']"
)

var memoryCases = []memoryCase{
	// The difference between the first two cases is what a group takes, including its key.
	{"count/own-groups", "", "window: 1m, " + onlyCount, 1, 256_000, 1, oneNumber, groupState},
	{"count/shared-groups", "", "window: 1m, " + onlyCount, 64, 4000, 1, oneNumber, groupState},

	// Groups that fill up together leave behind the memory that they have outgrown. In the other cases, the groups of
	// the next partition use it again.
	{"fields/1-record", tenFields, "window: 1m, " + statistics, 64, 1000, 1, tenNumbers, groupState},
	{"fields/16-records", tenFields, "window: 1m, " + statistics, 64, 250, 16, tenNumbers, groupState},
	{"fields/16-together", tenFields, "window: 1m, " + statistics, 1, 16_000, 16, tenNumbers, groupState},
	{"fields/40-records", tenFields, "window: 1m, " + statistics, 64, 250, 40, tenNumbers, groupState},
	{"fields/40-together", tenFields, "window: 1h, " + statistics, 1, 16_000, 40, tenNumbers, groupState},
	{"fields/and-last", tenFields, "window: 1m, operations: [count, min, max, mean, stdev, last]", 64, 250, 40, tenNumbers, groupState},
	{"fields/and-slope", tenFields, "window: 1m, operations: [count, min, max, mean, stdev, slope]", 64, 250, 40, tenNumbers, groupState},

	// Arrays are kept in slices whose sizes are powers of two, and 41 records are just too many for 4,096 elements.
	{"array/40-records", arrayField, "window: 1m, " + statistics, 64, 16, 40, oneArray, arrayElement},
	{"array/41-records", arrayField, "window: 1m, " + statistics, 64, 16, 41, oneArray, arrayElement},
	{"array/41-together", arrayField, "window: 1m, " + statistics, 1, 1000, 41, oneArray, arrayElement},
	{"array/112-records", arrayField, "window: 1m, " + statistics, 64, 16, 112, oneArray, groupState},

	{"distinct/numbers", "", "window: 1m, aggregates: {n: count_distinct(v)}", 1, 10, 100_000, oneNumber, distinctValue},
	{"distinct/strings", "", "window: 1m, aggregates: {n: count_distinct(v)}", 1, 10, 100_000, oneString, distinctValue},
	{"approx_quantile", "", "window: 1m, aggregates: {q: 'approx_quantile(v, 0.9)'}", 1, 2000, 1000, oneToThousand, groupState},
	{"list", "", "window: 1h, aggregates: {l: 'collect_list(v, 1000)'}", 1, 1000, 1000, oneNumber, listItem},
	{"median/1-partition", "", "window: 1h, aggregates: {m: median(v)}", 1, 1, 3_600_000, oneNumber, keptValue},
	{"median/4-partitions", "", "window: 1m, aggregates: {m: median(v)}", 4, 1, 900_000, oneNumber, keptValue},
	// This snapshot also enlarges the table of remembered rows, which counts towards its size.
	{"unique", "unique: v", "window: 1h, " + onlyCount, 1, 1, 1_000_000, oneString, rememberedRow},
}

func oneNumber(i int) string     { return fmt.Sprintf(`"v":%d.5`, i) }
func oneString(i int) string     { return fmt.Sprintf(`"v":"%020d"`, i) }
func oneToThousand(i int) string { return fmt.Sprintf(`"v":%d`, 1+i%997) }
func oneArray(int) string        { return `"v":[1` + strings.Repeat(",1", arrayLength-1) + "]" }

func tenNumbers(i int) string {
	fields := make([]string, 10)
	for n := range fields {
		fields[n] = fmt.Sprintf(`"v%d":%d.1`, n, i+n)
	}
	return strings.Join(fields, ",")
}

func sumOfFirstAggregate(_ engine.Status, results []stream.Result) (sum int) {
	for _, r := range results {
		sum += int(r.Aggregates[0])
	}
	return sum
}

func sumOfListLengths(_ engine.Status, results []stream.Result) (sum int) {
	for _, r := range results {
		sum += len(r.Lists[0].Items)
	}
	return sum
}

// sumOfArrayCounts expects count to be the first operation.
func sumOfArrayCounts(_ engine.Status, results []stream.Result) (sum int) {
	for _, r := range results {
		for _, count := range r.ArrayAt(0, 0) {
			sum += int(count)
		}
	}
	return sum
}

func BenchmarkMemory(b *testing.B) {
	for _, c := range memoryCases {
		b.Run(c.name, c.measure)
	}
	b.Run("lookup/key", func(b *testing.B) { measureLookup(b, "key: name") })
	b.Run("lookup/since", func(b *testing.B) { measureLookup(b, "key: name, since: from") })
	b.Run("spans", measureSpans)
}

func (c memoryCase) measure(b *testing.B) {
	// A low max_replay makes a snapshot due as soon as the driver offers to save one.
	const pipeline = "%s, group_by: g, max_replay: 1000, source: {topics: a, format: json, %s}"
	plan, err := planner.Compile(loadWithTables(b, fmt.Sprintf(pipeline, c.pipeline, c.source)), planner.Options{})
	mustSucceed(b, err)
	var status engine.Status
	var held int
	var closing float64
	d, err := newDriver(plan, map[string]int32{"a": int32(c.partitions)}, nil, backlogClock, false, func(commit *engine.Commit) error {
		if len(commit.Results) > 0 {
			held = c.item.held(status, commit.Results)
			closing = liveHeap()
		}
		return nil
	})
	mustSucceed(b, err)
	items := c.partitions * c.groups * max(c.perState*c.item.perRecord, 1)
	unit := "B/" + c.item.name

	empty := liveHeap()
	sizes := c.fill(b, plan, d, empty)
	full := liveHeap()
	if c.item.perRecord == 0 {
		b.ReportMetric((full-empty)/float64(items), unit)
	} else {
		b.ReportMetric(slices.Min(sizes), "least-"+unit)
		b.ReportMetric(slices.Max(sizes), "most-"+unit)
	}

	if plan.Snapshots.Enabled {
		// The first step tells the worker that it can save, and the second encodes a snapshot. The worker keeps it,
		// because the driver never reports the end of the upload.
		d.fetch.Saves = true
		mustSucceed(b, d.Step())
		mustSucceed(b, d.Step())
		snapshot := liveHeap() - full
		if snapshot < float64(items) {
			b.Fatalf("the heap has grown by %.0f bytes, which cannot be a snapshot of %d items", snapshot, items)
		}
		b.ReportMetric(snapshot/float64(items), "snapshot-"+unit)
		full += snapshot
	}

	status = d.Status() // This comes after the snapshot, which brings the count of remembered rows up to date.
	mustSucceed(b, d.finish())
	if held != items {
		b.Fatalf("the worker held %d items, want %d", held, items)
	}
	if plan.ExactQuantiles() != "" {
		b.ReportMetric((closing-full)/float64(items), "sorting-"+unit)
	}
}

// fill gives the worker the records of a case. Slices and hash tables grow in steps, so the size of an item depends on
// when one looks. If each record adds items, fill therefore returns their size at about 16 points of the second half.
func (c memoryCase) fill(b *testing.B, plan *planner.Plan, d *driver, emptyHeap float64) (sizes []float64) {
	serde := serdeOf(plan)
	perPartition := c.groups * c.perState
	total := c.partitions * perPartition
	fed := 0
	nextLook := total / 2
	for partition := range int32(c.partitions) {
		for offset := 0; offset < perPartition; offset += memoryBatch {
			batch := make([]*kgo.Record, min(memoryBatch, perPartition-offset))
			for i := range batch {
				sinceStart := time.Duration(fed/c.groups) * time.Millisecond % time.Minute
				value := fmt.Appendf(nil, `{"g":"%08d",%s}`, fed%c.groups, c.fields(fed))
				batch[i] = &kgo.Record{Topic: "a", Partition: partition, Offset: int64(offset + i), Timestamp: now.Add(sinceStart), Value: value}
				fed++
			}
			feedBatch(b, serde, d, batch)
			if c.item.perRecord > 0 && fed > nextLook {
				sizes = append(sizes, (liveHeap()-emptyHeap)/float64(fed*c.item.perRecord))
				nextLook += total / 32
			}
		}
	}
	return sizes
}

// measureLookup measures a table with four short columns, and then a lookup with these settings that reads one of them.
func measureLookup(b *testing.B, settings string) {
	empty := liveHeap()
	source := "source: {topics: a, format: json, lookup: {m: {file: 0.csv, " + settings + "}}}"
	p := loadWithTables(b, source+", window: 1m, group_by: m.site, "+onlyCount, meterTable())
	loaded := liveHeap()
	plan, err := planner.Compile(p, planner.Options{})
	mustSucceed(b, err)
	compiled := liveHeap()
	b.ReportMetric((loaded-empty)/millionRows, "table-B/row")
	b.ReportMetric((compiled-loaded)/millionRows, "lookup-B/row")

	joined := int64(0)
	d, err := newDriver(plan, map[string]int32{"a": 1}, nil, backlogClock, false, func(commit *engine.Commit) error {
		for _, r := range commit.Results {
			if r.Group[0] != nil {
				joined += r.Count
			}
		}
		return nil
	})
	mustSucceed(b, err)
	everyKey := memoryCase{partitions: 1, groups: 1, perState: millionRows, fields: func(i int) string {
		return fmt.Sprintf(`"name":"meter-%07d"`, i)
	}}
	everyKey.fill(b, plan, d, 0)
	mustSucceed(b, d.finish())
	if joined != millionRows {
		b.Fatalf("the table has rows for %d keys, want %d", joined, millionRows)
	}
}

// measureSpans measures spans that do not overlap, and that each keep a value of 8 bytes.
func measureSpans(b *testing.B) {
	const count = 500_000
	const window = "window: {from: reports, start: start, end: end, keep: [batch], wait: 1h}"
	plan, err := planner.Compile(loadWithTables(b, "source: {topics: a, format: json}, "+window+", "+onlyCount), planner.Options{})
	mustSucceed(b, err)
	serde := serdeOf(plan)
	ledger := ledgerOf(plan, 1)

	empty := liveHeap()
	for i := range count {
		start := now.Add(time.Duration(i) * time.Second)
		end := start.Add(time.Second)
		value := fmt.Appendf(nil, `{"start":%d,"end":%d,"batch":"%08d"}`, start.Unix(), end.Unix(), i)
		declared, err := serde.DecodeSpans(b.Context(), []*kgo.Record{{Topic: "reports", Offset: int64(i), Timestamp: end, Value: value}})
		mustSucceed(b, err)
		ledger.Take(spans.News{Declared: declared}, end.UnixNano(), stream.None)
		ledger.Entries() // A worker reports these and drops them.
	}
	b.ReportMetric((liveHeap()-empty)/count, "B/span")
	if ledger.Len() != count {
		b.Fatalf("the ledger has %d spans, want %d", ledger.Len(), count)
	}
}

const memoryBatch = 1000 // records

// feedBatch gives the worker some records of one partition. A second, empty poll makes the driver let go of them.
func feedBatch(b *testing.B, serde *records.Serde, d *driver, batch []*kgo.Record) {
	var buffer records.Buffer
	buffer.Reserve(len(batch))
	mustSucceed(b, serde.Decode(b.Context(), stream.Partition{Topic: "a", ID: batch[0].Partition}, batch, &buffer))
	if bad := buffer.Batches[0].Bad; len(bad) > 0 {
		b.Fatal(bad[0].Reason)
	}
	mustSucceed(b, d.feed(backlogClock, false, buffer.Batches, spans.News{}))
	mustSucceed(b, d.feed(backlogClock, false, nil, spans.News{}))
}

func mustSucceed(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
