package results

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// A reader refuses the batches that a worker refuses.
func TestTailRefusesLargeBatch(t *testing.T) {
	c := testcluster.New(t)
	topic := c.CreateTopic(t, "large", 1)
	producer := c.Client(t, kgo.ProducerBatchMaxBytes(2*cluster.MaxBatch), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, cluster.MaxBatch)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	r, err := Cluster{Options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...)}}.Tail(t.Context(), []string{topic}, From{Last: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const want = "partition 0, offset 0: a batch of records is larger than 32 MiB once it is decompressed"
	if found, err := r.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %d records and %v, want ...%s", len(found), err, want)
	}
}

// Kafka finds no record by time if the cleaner has emptied the first segment that it looks at.
func TestTailSinceBehindAnEmptiedSegment(t *testing.T) {
	fake := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "events"))
	defer fake.Close()
	options := []kgo.Opt{kgo.SeedBrokers(fake.ListenAddrs()...)}
	producer, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for second := range int64(5) {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Timestamp: time.Unix(100+second, 0)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if p := &req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0]; p.Timestamp >= 0 {
			p.Timestamp = time.Now().UnixMilli()
		}
		return nil, nil, false
	})
	r, err := Cluster{Options: options}.Tail(t.Context(), []string{"events"}, From{Since: time.Unix(102, 0)})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	read := 0
	for !r.AtEnd() {
		records, err := r.Poll(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		read += len(records)
	}
	if read != 3 {
		t.Errorf("got %d records, want 3", read)
	}
}
