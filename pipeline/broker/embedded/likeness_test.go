package embedded

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAnswersAsKafka(t *testing.T) {
	for name, c := range map[string]struct {
		version string
		configs map[string]string
		newest  int64 // the offset that is answered for the largest timestamp
		future  error // of a record that is two hours ahead
	}{
		"2.8":          {version: "2.8"},
		"3.9":          {version: "3.9", newest: 1},
		"newest":       {newest: 1, future: kerr.InvalidTimestamp},
		"a wide limit": {newest: 1, configs: map[string]string{"message.timestamp.after.max.ms": "86400000"}},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, err := Start(Options{Version: c.version})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cluster.Close() }()
			client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			write := func(ahead time.Duration) error {
				return client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: time.Now().Add(ahead)}).FirstErr()
			}
			if err := errors.Join(cluster.Fake().CreateTopic("t", 1, c.configs), write(0), write(time.Minute)); err != nil {
				t.Fatal(err)
			}
			found, err := kadm.NewClient(client).ListMaxTimestampOffsets(t.Context(), "t")
			if o := found["t"][0]; err != nil || o.Err != nil || o.Offset != c.newest {
				t.Errorf("the newest record is %+v, %v; want offset %d", o, err, c.newest)
			}
			if err := write(2 * time.Hour); !errors.Is(err, c.future) {
				t.Errorf("a record of the future: %v, want %v", err, c.future)
			}
		})
	}
}

// A fetch that ends at its limit has no records of aborted transactions either.
func TestFullFetchHasNothingAborted(t *testing.T) {
	cluster, err := Start(Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cluster.Close() }()
	if err := cluster.Fake().CreateTopic("t", 1, nil); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...), kgo.TransactionalID("x"), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxBytes(2500))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.PauseFetchTopics("t")
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		err := client.BeginTransaction()
		for range 10 {
			r := &kgo.Record{Topic: "t", Key: fmt.Append(nil, end), Value: []byte(strings.Repeat("x", 1000))}
			err = errors.Join(err, client.ProduceSync(t.Context(), r).FirstErr())
		}
		if err = errors.Join(err, client.EndTransaction(t.Context(), end)); err != nil {
			t.Fatal(err)
		}
	}
	client.ResumeFetchTopics("t")
	for n := 0; n < 10; {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if n++; string(r.Key) != "true" {
				t.Fatalf("the record at offset %d was aborted", r.Offset)
			}
		}
	}
}

// Many partitions together bring no more than a client accepts.
func TestFetchStaysLimited(t *testing.T) {
	const partitions, limit = 200, 1 << 20
	req := &kmsg.FetchRequest{IsolationLevel: readCommitted, MaxBytes: limit, Topics: make([]kmsg.FetchRequestTopic, 1)}
	for range partitions {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{PartitionMaxBytes: limit})
	}
	listAborted(req)
	if each := req.Topics[0].Partitions[0].PartitionMaxBytes; each == 0 || each*partitions > largestFetch {
		t.Errorf("each of %d partitions may bring %d bytes", partitions, each)
	}
}
