//go:build unix

package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The controller confirms a new topic before the brokers have learnt of it.
func TestLettersAreAwaitedInANewTopic(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "letters"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	s := &stage{brokers: fake.ListenAddrs()[0]}
	connect := func() *kgo.Client {
		client, err := kgo.NewClient(s.options()...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	producer := connect()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "letters"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	producer.Close()

	fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "letters", Err: kerr.UnknownTopicOrPartition})
	s.admin = kadm.NewClient(connect())
	if err := (&disturbed{stage: s}).lettersThere(t.Context(), "letters", 1); err != nil {
		t.Error(err)
	}
}
