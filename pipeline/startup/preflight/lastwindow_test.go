package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Under shard: partition, the last result in a sink need not be the latest.

const byPartition = "pipelines: {p: {source: {topics: [wells], format: json}, window: {size: 10ms, grace: 0s}, operations: [max], min_sample_size: 1, " +
	"group_by: $partition, shard: partition, idle: 50ms, sink: {topic: out, partitions: 1, config: {retention.ms: -1}}}}"

// putWindows writes one record into each of the first n windows.
func putWindows(w *world.World, partition int32, n int) {
	w.PutTexts("wells", partition, world.Epoch, slices.Repeat([]string{`{"n":1}`}, n)...)
}

func TestRecreatedTopicContinuesAfterLatestWindow(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"wells": 2})
	putWindows(w, 0, 30)
	p := program.Launch(w, nil, testkit.Parsed(t, byPartition))
	w.Await("the results of partition 0", func() bool { return p.State("p").Results == 30 })
	putWindows(w, 1, 20)
	w.Await("the older ones of partition 1", func() bool { return p.State("p").Results == 50 })
	w.MakeAnew("wells")
	putWindows(w, 0, 30)
	w.PutTexts("wells", 0, world.Epoch.Add(time.Minute), `{"n":2}`)
	w.Await("a result of the new topic", func() bool { return strings.Contains(strings.Join(w.Texts("out"), ""), `"max_n":2`) })
	if err, got := p.Stop(), len(w.Texts("out")); err != nil || got != 51 {
		t.Errorf("%d results, want 51: %v", got, err)
	}
}

func TestLostOffsetsNameLatestWindow(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"wells": 2})
	for partition, windows := range []int{30, 20} {
		putWindows(w, int32(partition), windows)
		if _, err := program.RunPlain(w, byPartition, true); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := kadm.NewClient(w.Client).DeleteGroup(t.Context(), "g.p"); err != nil {
		t.Fatal(err)
	}
	want := "has results of this pipeline up to " + world.Epoch.Add(300*time.Millisecond).UTC().Format(time.RFC3339Nano)
	if _, err := program.RunPlain(w, byPartition, true); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want ...%s", err, want)
	}
}

const daysByPartition = `pipelines: {p: {source: {topics: %s, format: json}, window: 1d, operations: sum,
  shard: partition, group_by: [$topic, $partition], sink: {topic: out, partitions: 1}}}`

// The offsets of t2 expire while it is not in the spec. It returns together with t3, which is new.
func TestReturningTopicWritesNoWindowTwice(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1, "t3": 1})
		w.PutEvery("t1", world.April, world.Day, 5)
		w.PutEvery("t2", world.April, world.Day, 2)
		w.PutEvery("t3", world.April, world.Day, 4)
		program.MustRun(w, fmt.Sprintf(daysByPartition, "[t1, t2]"))
		program.MustRun(w, fmt.Sprintf(daysByPartition, "[t1]"))
		if _, err := kadm.NewClient(w.Client).DeleteOffsets(t.Context(), "g.p", kadm.TopicsSet{"t2": {0: {}}}); err != nil {
			t.Fatal(err)
		}
		w.PutOne("t2", world.April.Add(2*world.Day))

		leftoverStart := func(c *kafka.Config) { c.Start = &spec.Start{Kind: spec.StartLatest} } // It has no effect any more.
		program.MustRun(w, fmt.Sprintf(daysByPartition, "[t1, t2, t3]"), leftoverStart)
		const want = 5 + 3 + 4
		if results, windows := len(w.InOrder("out")), len(w.Table("out")); results != want || windows != want {
			t.Errorf("the sink has %d results of %d windows, want %d", results, windows, want)
		}
	})
}

// Partition 1 begins later than the first result in the sink, which partition 0 has written.
func TestMovedOffsetsSkipNothingOfAPartitionThatBeginsLater(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(daysByPartition, "t1")
		w := world.New(t, 1, map[string]int32{"t1": 2})
		w.PutEvery("t1", world.April, world.Day, 3)
		program.MustRun(w, text)
		w.PutTexts("t1", 1, world.April.Add(5*world.Day), `{"x":1}`, `{"x":1}`)
		rewindOffsets(w, "t1")

		program.MustRun(w, text, acceptOffsets)
		w.WantCounts("out", 1, 1, 1, 2)
	})
}

// The intact topic explains the first result, so the other one looks like a topic that has joined later.
func TestMovedOffsetsWarnOfATopicThatMayBeRecreated(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(daysByPartition, "[t1, t2]")
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutEvery("t1", world.April, world.Day, 3)
		w.PutEvery("t2", world.April, world.Day, 3)
		program.MustRun(w, text)
		w.MakeAnew("t2")
		w.PutOne("t2", world.April.Add(3*world.Day))
		rewindOffsets(w, "t1", "t2")
		w.WantLog(program.MustRun(w, text, acceptOffsets), "If it was deleted and recreated", "topics=t2")
	})
}

func TestNewTopicKeepsItsHistoryBesideUntracedResults(t *testing.T) {
	for name, c := range map[string]struct {
		topics string
		change func(*world.World)
	}{
		"results of an earlier release": {"[t1, t2, t3]", removeShardHeaders},
		"another topic has left":        {"[t1, t3]", func(*world.World) {}},
		"the sink may not be read":      {"[t1, t2, t3]", func(w *world.World) { w.Deny("out", kadm.OpRead) }},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.NewWithACLs(t, 1, map[string]int32{"t1": 1, "t2": 1, "t3": 1})
			for _, topic := range []string{"t1", "t2", "t3"} {
				w.PutEvery(topic, world.April, world.Day, 4)
			}
			program.MustRun(w, fmt.Sprintf(daysByPartition, "[t1, t2]"), program.AsWorker)
			c.change(w)
			w.WantLog(program.MustRun(w, fmt.Sprintf(daysByPartition, c.topics), program.AsWorker), "read as new topics", "topics=t3")
			if results := len(w.InOrder("out")); results != 3*4 {
				t.Errorf("the sink has %d results, want 12", results)
			}
		}))
	}
}

func acceptOffsets(c *kafka.Config) { c.Accept = true }

// rewindOffsets sets the offsets of some topics to their beginning, as kafka-consumer-groups --to-earliest does.
func rewindOffsets(w *world.World, topics ...string) {
	w.T.Helper()
	admin := kadm.NewClient(w.Client)
	earliest, err := admin.ListStartOffsets(w.T.Context(), topics...)
	if err != nil {
		w.T.Fatal(err)
	}
	if err := admin.CommitAllOffsets(w.T.Context(), "g.p", earliest.Offsets()); err != nil {
		w.T.Fatal(err)
	}
}

// removeShardHeaders writes the results in the topic out again, without the header that earlier releases lack.
func removeShardHeaders(w *world.World) {
	w.T.Helper()
	results := w.InOrder("out")
	w.MakeAnew("out")
	w.KeepForEver("out")
	for _, r := range results {
		headers := slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "aggrun-shard" })
		old := &kgo.Record{Topic: "out", Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Headers: headers}
		if err := w.Client.ProduceSync(w.T.Context(), old).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
	}
}
