package preflight_test

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// A key that moves to another partition would get a result of each shard. The worker stops before it commits
// anything of the new partitions, so that a restart is refused too.
func TestKeysMoveBetweenShards(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: mount, fields: [value0]}, window: {size: 1m, empty: true}, operations: sum, group_by: [%s], shard: partition, partitioner: crc32}}"
	w := world.New(t, 1, map[string]int32{"mount": 2})
	write := func(partitions uint32) {
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
			w.Put("mount", int32(crc32.ChecksumIEEE([]byte(key))%partitions), key, time.Now(), world.Fields{"value0": 1.0})
		}
	}
	run := func(groups string, untilEnd bool) error {
		cfg := program.Config(w, "w")
		cfg.UntilEnd = untilEnd
		_, err := kafka.Run(t.Context(), cfg, []*planner.Plan{testkit.Parsed(t, fmt.Sprintf(text, groups))})
		return err
	}
	stops := func(when string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "more than the 2 partitions") || !strings.Contains(err.Error(), "Add $partition to group_by") {
			t.Fatalf("%s: got %v, want a stop", when, err)
		}
	}
	write(2)
	ended := make(chan error, 1)
	go func() { ended <- run("$key", false) }()
	w.Await("the first commit", func() bool {
		info := w.Fake.GroupInfo("g.p")
		return info != nil && info.Commits["mount"][0].Offset+info.Commits["mount"][1].Offset == 6
	})
	if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), 3, "mount"); err != nil {
		t.Fatal(err)
	}
	w.Await("the worker stops", func() bool { return len(ended) > 0 })
	stops("while it runs", <-ended)
	stops("at a restart", run("$key", true))
	w.Await("the test knows the partitions", func() bool {
		w.Client.ForceMetadataRefresh()
		leader, _, err := w.Client.PartitionLeader("mount", 2)
		return leader >= 0 && err == nil
	})
	write(3)
	stops("with records of moved keys", run("$key", true))
	if err := run("$key, $partition", true); err != nil {
		t.Errorf("after the advice: %v", err)
	}
}

// Who accepts two results for the keys that have moved can go on with the same groups.
func TestMovedKeysAreAccepted(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutRaw([]byte("a"), []byte(`{"x":1}`))
	run := func(accept bool) error {
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.Accept = true, accept
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount, format: json}, window: 1m, operations: sum, group_by: $key, shard: partition, partitioner: crc32}}")
		_, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan})
		return err
	}
	if err := run(false); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), 2, "mount"); err != nil {
		t.Fatal(err)
	}
	if refused, accepted, later := run(false), run(true), run(false); refused == nil || accepted != nil || later != nil {
		t.Errorf("without the flag: %v; with it: %v; after it: %v", refused, accepted, later)
	}
}

// A topic that has grown stays left out, and the others are not restarted at each look for new topics.
func TestMovedKeysOfOneTopicHoldUpNoOther(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.Put("src-a", int32(crc32.ChecksumIEEE([]byte("a"))%2), "a", time.Now(), world.Fields{"value0": 1.0})
	p := program.Launch(w, nil, w.Plan(func(p *spec.Pipeline) {
		p.GroupBy, p.Shard, p.Partitioner = []string{"$key"}, spec.ShardPartition, "crc32"
	}))
	w.Await("the record is committed", func() bool {
		info := w.Fake.GroupInfo("g.t")
		return info != nil && info.Commits["src-a"][0].Offset+info.Commits["src-a"][1].Offset == 1
	})
	if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), 5, "src-a"); err != nil {
		t.Fatal(err)
	}
	program.LeavesOut(w, p, 1, "keys have moved")
	w.Create("src-x", map[string]string{"cleanup.policy": "compact"}) // the next look finds it
	w.Await("the next look", func() bool { return p.State("t").Unusable.Topics == 2 })
	if log := p.Log.String(); strings.Contains(log, "can be used again") {
		t.Error("the pipeline is restarted for the topic that has grown")
	}
}

// Workers make their first commits one after the other, so partitions without one need not be new.
func TestFirstCommitsOfSomePartitionsAreNoMovedKeys(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount, format: json}, window: 1m, operations: sum, group_by: $key, shard: partition, partitioner: crc32}}")
	for partitions := 2; partitions <= 3; partitions++ {
		cfg := program.Config(w, "w")
		cfg.UntilEnd = true
		if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil {
			t.Fatalf("no record is read yet: %v", err)
		}
		if _, err := kadm.NewClient(w.Client).UpdatePartitions(t.Context(), partitions, "mount"); err != nil {
			t.Fatal(err)
		}
	}
}
