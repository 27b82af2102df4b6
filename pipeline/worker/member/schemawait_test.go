package member

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The worker's pause and the wait for a schema are independent, and a partition is fetched only when both are over.
func TestWithheldPartitionIsPausedAndMoved(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	id := stream.Partition{Topic: "a"}
	pause := change{kind: pauseReading, id: id}
	resume := change{kind: resumeReading, id: id}
	awaited := &lookup{}
	release := change{kind: releaseWithheld, id: id, lookup: awaited}
	move := change{kind: readAgain, id: id, assignmentNumber: 2}
	for name, c := range map[string]struct {
		changes []change
		paused  bool
	}{
		"released":                 {[]change{release}, false},
		"resumed too early":        {[]change{pause, resume}, true},
		"released during a pause":  {[]change{pause, release}, true},
		"resumed after a release":  {[]change{pause, release, resume}, false},
		"released after a pause":   {[]change{pause, resume, release}, false},
		"moved":                    {[]change{move}, true},
		"released after a move":    {[]change{move, release}, false},
		"released after a loss":    {[]change{{kind: endReading, id: id}, release}, false},
		"released for another one": {[]change{{kind: releaseWithheld, id: id, lookup: &lookup{}}}, true},
	} {
		client, err := cluster.NewConsumer(kgo.SeedBrokers(fake.ListenAddrs()...),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"a": {0: kgo.NewOffset().At(0)}}))
		if err != nil {
			t.Fatal(err)
		}
		r := &reader{Membership: &Membership{Pipeline: &Pipeline{}, ctx: t.Context()}, client: client}
		r.cursors = map[stream.Partition]*cursor{id: {assignmentNumber: 1, withheld: true, lookup: awaited}}
		client.PauseFetchPartitions(map[string][]int32{"a": {0}})
		for one := range slices.Chunk(c.changes, 1) {
			if err := r.applyChanges(one); err != nil {
				t.Fatal(err)
			}
		}
		if paused := len(client.PauseFetchPartitions(nil)["a"]) > 0; paused != c.paused {
			t.Errorf("%s: paused is %v", name, paused)
		}
		client.Close()
	}
}
