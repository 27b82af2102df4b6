package kafka

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Topic a2 returns after its offsets have expired. It must continue after its results in out-a, even though b2 joins
// at the same time and its sink cannot be read.
func TestUnreadableSinkDoesNotHideTheOthers(t *testing.T) {
	const text = `pipelines: {p: {source: {regex: '^(a|b)[12]$', exclude: [%s], format: json}, window: 1d, operations: sum,
  shard: partition, group_by: [$topic, $partition], sink: {topic: 'out-{1}', partitions: 1}}}`
	inVirtualTime(t, func(t *testing.T) {
		topics := map[string]int32{"a1": 1, "a2": 1, "b1": 1, "b2": 1}
		w := newACLWorld(t, 1, topics)
		for topic := range topics {
			w.putEvery(topic, april, day, 4)
		}
		w.mustRun(fmt.Sprintf(text, "b2"), asWorker)
		w.mustRun(fmt.Sprintf(text, "a2, b2"), asWorker)
		if _, err := kadm.NewClient(w.client).DeleteOffsets(t.Context(), "g.p", kadm.TopicsSet{"a2": {0: {}}}); err != nil {
			t.Fatal(err)
		}
		w.deny("out-b", kadm.OpRead)
		w.wantLog(w.mustRun(fmt.Sprintf(text, "none"), asWorker), "code=windows-written-twice", "topics=b2")
		if results := len(w.inOrder("out-a")); results != 2*4 {
			t.Errorf("out-a has %d results, want 8", results)
		}
	})
}
