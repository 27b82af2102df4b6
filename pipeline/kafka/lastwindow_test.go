package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kadm"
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
	want := "has results of this pipeline to " + epoch.Add(300*time.Millisecond).UTC().Format(time.RFC3339Nano)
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

		w.mustRun(fmt.Sprintf(daysByPartition, "[t1, t2, t3]"))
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
		var earliest kadm.Offsets
		earliest.AddOffset("t1", 0, 0, -1)
		earliest.AddOffset("t1", 1, 0, -1)
		if err := kadm.NewClient(w.client).CommitAllOffsets(t.Context(), "g.p", earliest); err != nil {
			t.Fatal(err)
		}

		w.mustRun(text, func(c *Config) { c.Accept = true })
		w.wantCounts("out", 1, 1, 1, 2)
	})
}
