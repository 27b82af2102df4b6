package results

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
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
