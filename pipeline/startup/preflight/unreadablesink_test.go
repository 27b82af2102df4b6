package preflight_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// Topic a2 returns after its offsets have expired. It must continue after its results in out-a, even though b2 joins
// at the same time and its sink cannot be read.
func TestUnreadableSinkDoesNotHideTheOthers(t *testing.T) {
	const text = `pipelines: {p: {source: {regex: '^(a|b)[12]$', exclude: [%s], format: json}, window: 1d, operations: sum,
  shard: partition, group_by: [$topic, $partition], sink: {topic: 'out-{1}', partitions: 1}}}`
	world.InVirtualTime(t, func(t *testing.T) {
		topics := map[string]int32{"a1": 1, "a2": 1, "b1": 1, "b2": 1}
		w := world.NewWithACLs(t, 1, topics)
		for topic := range topics {
			w.PutEvery(topic, world.April, world.Day, 4)
		}
		program.MustRun(w, fmt.Sprintf(text, "b2"), program.AsWorker)
		program.MustRun(w, fmt.Sprintf(text, "a2, b2"), program.AsWorker)
		if _, err := kadm.NewClient(w.Client).DeleteOffsets(t.Context(), "g.p", kadm.TopicsSet{"a2": {0: {}}}); err != nil {
			t.Fatal(err)
		}
		w.Deny("out-b", kadm.OpRead)
		w.WantLog(program.MustRun(w, fmt.Sprintf(text, "none"), program.AsWorker), "code=windows-written-twice", "topics=b2")
		if results := len(w.InOrder("out-a")); results != 2*4 {
			t.Errorf("out-a has %d results, want 8", results)
		}
	})
}
