package kafka

import (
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
