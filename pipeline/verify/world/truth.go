package world

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file feeds topics with random records, remembers the true count and sum of each window, and judges the results.

// FeedAll writes the same number of records to each of some partitions.
func (w *World) FeedAll(records int, ids ...stream.Partition) {
	for range records / 10 {
		for _, id := range ids {
			w.Feed(id, 10)
		}
	}
}

// Behind reports whether the group has still to commit records of some partitions.
func (w *World) Behind(ids ...stream.Partition) bool {
	info := w.Fake.GroupInfo("g.t")
	return info == nil || slices.ContainsFunc(ids, func(id stream.Partition) bool {
		return info.Commits[id.Topic][id.ID].Offset < w.Fake.PartitionInfo(id.Topic, id.ID).HighWatermark
	})
}

// CaughtUp waits until the group has committed all records of some partitions.
func (w *World) CaughtUp(ids ...stream.Partition) {
	w.T.Helper()
	w.Await("all records are committed", func() bool { return !w.Behind(ids...) })
}

// Sources are the partitions that tests feed. One of the partitions of TwoTopics is left out, and stays empty.
var Sources = []stream.Partition{{Topic: "src-a", ID: 0}, {Topic: "src-a", ID: 1}, {Topic: "src-b", ID: 0}, {Topic: "src-b", ID: 1}}

// TwoTopics returns the usual topics of a world, each with its number of partitions.
func TwoTopics() map[string]int32 { return map[string]int32{"src-a": 2, "src-b": 3} }

// FedTopics is TwoTopics without the empty partition, for which a live worker would hold the windows of src-b back.
func FedTopics() map[string]int32 { return map[string]int32{"src-a": 2, "src-b": 2} }

// Window is one expected result.
type Window struct {
	Sink string
	End  int64 // ms
}

// Sums is the true count and sum of a window.
type Sums struct {
	Count int64
	Sum   float64
}

// These are the window size and the grace period of Plan, and the time of the first record of Feed, all in ms.
const (
	SizeMS  = 1000
	graceMS = 300
	EpochMS = 1_700_000_000_000
)

// Describe registers the example schema of one value for a topic.
func (w *World) Describe(topic string) { w.DescribeWide(topic, 1) }

// DescribeWide registers the example schema with more values, which stay 0.
func (w *World) DescribeWide(topic string, values int) {
	w.T.Helper()
	w.Widths[topic] = values
	client, err := sr.NewClient(sr.URLs(w.Source))
	if err != nil {
		w.T.Fatal(err)
	}
	schema, err := avro.ExampleSchema(topic, values)
	if err != nil {
		w.T.Fatal(err)
	}
	s, err := client.CreateSchema(context.Background(), topic+"-value", sr.Schema{Schema: schema.Text()})
	if err != nil {
		w.T.Fatal(err)
	}
	w.IDs[topic] = int32(s.ID)
}

// Feed writes n records to a partition. Event time rises, with some disorder within the
// grace.
func (w *World) Feed(id stream.Partition, n int) {
	var records []*kgo.Record
	for range n {
		if w.Clock[id] == 0 {
			w.Clock[id] = EpochMS
		}
		w.Clock[id] += w.Rand.Int64N(60)
		at := w.Clock[id] - w.Rand.Int64N(graceMS)
		v := float64(w.Rand.IntN(1000))
		records = append(records, &kgo.Record{
			Topic: id.Topic, Partition: id.ID, Timestamp: time.UnixMilli(at),
			Value: w.ValueOf(id.Topic, at, v),
		})
		w.mu.Lock()
		k := Window{id.Topic + "-aggregated", (at/SizeMS + 1) * SizeMS}
		s := w.Truth[k]
		w.Truth[k] = Sums{s.Count + 1, s.Sum + v}
		w.mu.Unlock()
	}
	if err := w.Client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		w.T.Errorf("feed: %v", err)
	}
}

// ValueOf returns the value of a topic's record at a time, ms.
func (w *World) ValueOf(topic string, at int64, v float64) []byte {
	return avro.AppendDoubles(nil, w.IDs[topic], append([]float64{float64(at) / 1000, v}, make([]float64, w.Widths[topic]-1)...)...)
}

// Plan returns a pipeline that sums the topics src-* by the second. change may be nil.
func (w *World) Plan(change func(*spec.Pipeline)) *planner.Plan {
	w.T.Helper()
	p := spec.Pipeline{
		Name: "t", Sources: []spec.Source{{Topics: []string{"src-*"}, Registry: "source"}},
		Start:  spec.Start{Kind: spec.StartEarliest},
		Window: spec.Window{Size: SizeMS * time.Millisecond, Grace: graceMS * time.Millisecond}, Operations: []string{"sum"},
		MinSample: 1, SmallSample: spec.FirstValue, Idle: Patient, MaxFuture: 5 * time.Minute, MaxReplay: 1 << 40, MaxGroups: 10_000,
		Late: spec.LateDeadLetter, OnError: spec.OnErrorDeadLetter,
		Sink: spec.Sink{Topic: "{topic}-aggregated", Partitions: 2, Replication: -1, Create: true, Nulls: spec.NullsUnion},
	}
	if change != nil {
		change(&p)
	}
	plan, err := planner.Compile(p, planner.Options{})
	if err != nil {
		w.T.Fatal(err)
	}
	return plan
}

// result is what a read_committed reader sees.
type result struct {
	Window
	Count int64
	Sum   float64
}

// Results reads every committed result of the sinks.
func (w *World) Results(topics ...string) []result {
	w.T.Helper()
	sinks := w.SinkRegistry()
	var out []result
	for _, topic := range topics {
		for _, rec := range w.InOrder(topic) {
			out = append(out, w.decodeResult(sinks, rec))
		}
	}
	return out
}

// decodeResult reads a result by its schema: count and the sum of value0.
func (w *World) decodeResult(sinks *registry.Client, rec *kgo.Record) result {
	w.T.Helper()
	id, body, err := format.Header(rec.Value)
	if err != nil {
		w.T.Fatal(err)
	}
	schema, err := sinks.ByID(w.T.Context(), rec.Topic+"-value", id)
	if err != nil || schema == nil {
		w.T.Fatalf("schema %d: %v", id, err)
	}
	d, err := avro.Compile(schema, []stream.Column{{Path: "count", Slot: 0}, {Path: "sum_value0", Slot: 1}, {Path: "time", Slot: 2}})
	if err != nil {
		w.T.Fatal(err)
	}
	columns := stream.Batch{Numbers: [][]float64{{0}, {0}, {0}}}
	if err := d.Decode(body, 0, &columns); err != nil {
		w.T.Fatal(err)
	}
	end := int64(columns.Numbers[2][0]*1000) + SizeMS/2
	return result{Window{rec.Topic, end}, int64(columns.Numbers[0][0]), columns.Numbers[1][0]}
}

// Check compares the results with the truth: each window is there once, with every
// record. Windows that end after closed (ms) may still be open.
func (w *World) Check(results []result, closed int64) {
	w.T.Helper()
	seen := map[Window]bool{}
	for _, r := range results {
		if seen[r.Window] {
			w.T.Errorf("window %v is there twice", r.Window)
		}
		seen[r.Window] = true
		if want := w.Truth[r.Window]; want != (Sums{r.Count, r.Sum}) {
			w.T.Errorf("window %v: got %d, %v; want %+v", r.Window, r.Count, r.Sum, want)
		}
	}
	for k := range w.Truth {
		if !seen[k] && k.End <= closed {
			w.T.Errorf("window %v is missing", k)
		}
	}
}

// Topics returns the sorted names of the sinks that Plan has for the topics with a schema.
func (w *World) Topics() []string {
	var names []string
	for name := range w.IDs {
		names = append(names, fmt.Sprint(name, "-aggregated"))
	}
	slices.Sort(names)
	return names
}
