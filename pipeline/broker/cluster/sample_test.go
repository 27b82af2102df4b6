package cluster

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The large records would take 150 MB. The topic b has small ones, which all fit beside them.
func TestSampleKeepsTheNewestRecordsThatFit(t *testing.T) {
	const count = 150
	w := newWorld(t, kfake.SeedTopics(2, "a", "b"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(w.fake.ListenAddrs()...), kgo.ProducerBatchMaxBytes(2<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	large := make([]byte, format.MaxValue)
	var all []*kgo.Record
	for range count {
		all = append(all, &kgo.Record{Topic: "a", Value: large}, &kgo.Record{Topic: "b", Value: []byte("x")})
	}
	if err := producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	tails := w.client.Tails(t.Context(), []string{"a", "b"}, 1000)
	if len(tails["b"].Records) != count {
		t.Errorf("the sample has %d small records, want %d", len(tails["b"].Records), count)
	}
	kept := tails["a"].Records
	bytes := int64(0)
	for i, r := range kept {
		bytes += records.Size(r)
		if r.Offset != int64(count-len(kept)+i) {
			t.Fatalf("record %d of %d has the offset %d", i, len(kept), r.Offset)
		}
	}
	if len(kept) == 0 || bytes > memory.LargestShare+2*format.MaxValue {
		t.Errorf("the sample has %d large records with %d bytes", len(kept), bytes)
	}

	id := stream.Partition{Topic: "a"}
	ranges := Ranges{id: {From: 0, To: 100}}
	found, err := w.client.Sample(t.Context(), ranges, 4<<20)
	want := checkpoint.Range{From: 100 - int64(len(found.Records["a"])), To: 100}
	if err != nil || want.From == 0 || ranges[id] != want || !found.IsCut {
		t.Errorf("a sample of %d records has the range %v: %v", len(found.Records["a"]), ranges[id], err)
	}
}

// The partition that answers first fills the share, and a record is larger than an equal part of it.
func TestSmallTailHasEveryPartition(t *testing.T) {
	const partitions, bytes = 8, 1 << 20
	w := newWorld(t, kfake.SeedTopics(partitions, "a"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(w.fake.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var all []*kgo.Record
	for i := range int32(TailLeast * partitions) {
		all = append(all, &kgo.Record{Topic: "a", Partition: i % partitions, Value: make([]byte, bytes/partitions)})
	}
	if err := producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	tail := w.client.SmallTails(t.Context(), []string{"a"}, 1, bytes)["a"]
	if last, size := tail.Last(1), records.TotalSize(tail.Records); len(last) != partitions || size > 3*bytes {
		t.Errorf("the sample has the last record of %d partitions, and %d bytes", len(last), size)
	}
}
