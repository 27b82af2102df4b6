package cluster

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// world is a fake cluster, and a client that reads it.
type world struct {
	t        *testing.T
	fake     *kfake.Cluster
	producer *kgo.Client
	client   *Client
}

func newWorld(t *testing.T, opts ...kfake.Opt) *world {
	t.Helper()
	t.Parallel()
	fake, err := kfake.NewCluster(append(opts, kfake.NumBrokers(2))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	options := []kgo.Opt{kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(20 * time.Millisecond), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &world{t, fake, client, New(client, Config{Options: options, Retry: 20 * time.Millisecond, Limit: time.Minute})}
}

// put writes n records to a partition, 10 ms apart.
func (w *world) put(id stream.Partition, at time.Time, n int) {
	w.t.Helper()
	var all []*kgo.Record
	for i := range n {
		all = append(all, &kgo.Record{Topic: id.Topic, Partition: id.ID, Timestamp: at.Add(time.Duration(i) * 10 * time.Millisecond), Value: []byte("x")})
	}
	if err := w.producer.ProduceSync(w.t.Context(), all...).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
}

var epoch = time.Unix(1_700_000_000, 0)
