package example

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/connect"
)

// A pipeline refuses a compacted source, so the example must not depend on the brokers' default.
func TestInitSetsTheCleanupPolicy(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	source := Source{Cluster: &connect.Cluster{Brokers: fake.ListenAddrs()}, Registry: connect.Open("source", "")}
	if _, err := source.Init(t.Context(), []Topic{{Name: "wind", Plain: true}}, 1, 1); err != nil {
		t.Fatal(err)
	}
	client, err := source.client(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	described, err := kadm.NewClient(client).DescribeTopicConfigs(t.Context(), "wind")
	if err != nil {
		t.Fatal(err)
	}
	for _, setting := range described[0].Configs {
		isOwn := setting.Source == kmsg.ConfigSourceDynamicTopicConfig
		if setting.Key == "cleanup.policy" && isOwn && setting.MaybeValue() == "delete" {
			return
		}
	}
	t.Errorf("the topic has no cleanup.policy=delete of its own: %v", described[0].Configs)
}
