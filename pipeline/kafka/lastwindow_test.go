package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Under shard: partition, the last result in a sink need not be the latest.

const byPartition = "pipelines: {p: {source: {topics: [wells], format: json}, window: {size: 10ms, grace: 0s}, operations: [max], min_sample_size: 1, " +
	"group_by: $partition, shard: partition, idle: 50ms, sink: {topic: out, partitions: 1, config: {retention.ms: -1}}}}"

// putWindows writes one record into each of the first n windows.
func (w *world) putWindows(partition int32, n int) {
	w.putTexts("wells", partition, epoch, slices.Repeat([]string{`{"n":1}`}, n)...)
}

func TestRecreatedTopicContinuesAfterLatestWindow(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"wells": 2})
	w.putWindows(0, 30)
	p := w.launch(nil, testkit.Parsed(t, byPartition))
	w.await("the results of partition 0", func() bool { return p.state("p").Results == 30 })
	w.putWindows(1, 20)
	w.await("the older ones of partition 1", func() bool { return p.state("p").Results == 50 })
	w.makeAnew("wells")
	w.putWindows(0, 30)
	w.putTexts("wells", 0, epoch.Add(time.Minute), `{"n":2}`)
	w.await("a result of the new topic", func() bool { return strings.Contains(strings.Join(w.texts("out"), ""), `"max_n":2`) })
	if err, got := p.stop(), len(w.texts("out")); err != nil || got != 51 {
		t.Errorf("%d results, want 51: %v", got, err)
	}
}

func TestLostOffsetsNameLatestWindow(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"wells": 2})
	for partition, windows := range []int{30, 20} {
		w.putWindows(int32(partition), windows)
		if _, err := w.runPlain(byPartition, true); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := kadm.NewClient(w.client).DeleteGroup(t.Context(), "g.p"); err != nil {
		t.Fatal(err)
	}
	want := "has results of this pipeline up to " + epoch.Add(300*time.Millisecond).UTC().Format(time.RFC3339Nano)
	if _, err := w.runPlain(byPartition, true); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want ...%s", err, want)
	}
}

const daysByPartition = `pipelines: {p: {source: {topics: %s, format: json}, window: 1d, operations: sum,
  shard: partition, group_by: [$topic, $partition], sink: {topic: out, partitions: 1}}}`

// The offsets of t2 expire while it is not in the spec. It returns together with t3, which is new.
func TestReturningTopicWritesNoWindowTwice(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1, "t3": 1})
		w.putEvery("t1", april, day, 5)
		w.putEvery("t2", april, day, 2)
		w.putEvery("t3", april, day, 4)
		w.mustRun(fmt.Sprintf(daysByPartition, "[t1, t2]"))
		w.mustRun(fmt.Sprintf(daysByPartition, "[t1]"))
		if _, err := kadm.NewClient(w.client).DeleteOffsets(t.Context(), "g.p", kadm.TopicsSet{"t2": {0: {}}}); err != nil {
			t.Fatal(err)
		}
		w.putOne("t2", april.Add(2*day))

		leftoverStart := func(c *Config) { c.Start = &spec.Start{Kind: spec.StartLatest} } // It has no effect any more.
		w.mustRun(fmt.Sprintf(daysByPartition, "[t1, t2, t3]"), leftoverStart)
		const want = 5 + 3 + 4
		if results, windows := len(w.inOrder("out")), len(w.table("out")); results != want || windows != want {
			t.Errorf("the sink has %d results of %d windows, want %d", results, windows, want)
		}
	})
}

// Partition 1 begins later than the first result in the sink, which partition 0 has written.
func TestMovedOffsetsSkipNothingOfAPartitionThatBeginsLater(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(daysByPartition, "t1")
		w := newWorld(t, 1, map[string]int32{"t1": 2})
		w.putEvery("t1", april, day, 3)
		w.mustRun(text)
		w.putTexts("t1", 1, april.Add(5*day), `{"x":1}`, `{"x":1}`)
		w.rewindOffsets("t1")

		w.mustRun(text, acceptOffsets)
		w.wantCounts("out", 1, 1, 1, 2)
	})
}

// The intact topic explains the first result, so the other one looks like a topic that has joined later.
func TestMovedOffsetsWarnOfATopicThatMayBeRecreated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(daysByPartition, "[t1, t2]")
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putEvery("t1", april, day, 3)
		w.putEvery("t2", april, day, 3)
		w.mustRun(text)
		w.makeAnew("t2")
		w.putOne("t2", april.Add(3*day))
		w.rewindOffsets("t1", "t2")
		w.wantLog(w.mustRun(text, acceptOffsets), "If it was deleted and recreated", "topics=t2")
	})
}

func TestNewTopicKeepsItsHistoryBesideUntracedResults(t *testing.T) {
	for name, c := range map[string]struct {
		topics string
		change func(*world)
	}{
		"results of an earlier release": {"[t1, t2, t3]", (*world).removeShardHeaders},
		"another topic has left":        {"[t1, t3]", func(*world) {}},
		"the sink may not be read":      {"[t1, t2, t3]", func(w *world) { w.deny("out", kadm.OpRead) }},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newACLWorld(t, 1, map[string]int32{"t1": 1, "t2": 1, "t3": 1})
			for _, topic := range []string{"t1", "t2", "t3"} {
				w.putEvery(topic, april, day, 4)
			}
			w.mustRun(fmt.Sprintf(daysByPartition, "[t1, t2]"), asWorker)
			c.change(w)
			w.wantLog(w.mustRun(fmt.Sprintf(daysByPartition, c.topics), asWorker), "read as new topics", "topics=t3")
			if results := len(w.inOrder("out")); results != 3*4 {
				t.Errorf("the sink has %d results, want 12", results)
			}
		}))
	}
}

func acceptOffsets(c *Config) { c.Accept = true }

// rewindOffsets sets the offsets of some topics to their beginning, as kafka-consumer-groups --to-earliest does.
func (w *world) rewindOffsets(topics ...string) {
	w.t.Helper()
	admin := kadm.NewClient(w.client)
	earliest, err := admin.ListStartOffsets(w.t.Context(), topics...)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := admin.CommitAllOffsets(w.t.Context(), "g.p", earliest.Offsets()); err != nil {
		w.t.Fatal(err)
	}
}

// removeShardHeaders writes the results in the topic out again, without the header that earlier releases lack.
func (w *world) removeShardHeaders() {
	w.t.Helper()
	results := w.inOrder("out")
	w.makeAnew("out")
	for _, r := range results {
		headers := slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "aggrun-shard" })
		old := &kgo.Record{Topic: "out", Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Headers: headers}
		if err := w.client.ProduceSync(w.t.Context(), old).FirstErr(); err != nil {
			w.t.Fatal(err)
		}
	}
}
