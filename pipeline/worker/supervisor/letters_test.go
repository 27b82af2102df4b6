package supervisor_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBacklogOfBadRecordsWaitsForItsDeadLetters(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const count = 20_000
		w := newTroubled(t)
		fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "p-dead-letter", Err: kerr.TopicAuthorizationFailed, Count: -1})
		plan := testkit.Parsed(t, troubledSpec("", countPerMinute))
		plan.MaxResults = 4000 // A thousand dead letters make a commit urgent.
		p := program.Launch(w.World, func(c *kafka.Config) { c.Registries = nil }, plan)
		defer p.Stop()
		offsets := func() (applied, committed int64) {
			for _, shard := range p.State("p").Worker.Shards {
				applied += shard.Partitions[0].Applied
				committed += shard.Partitions[0].Committed
			}
			return applied, committed
		}

		for range 10 {
			w.PutTexts("t-bad", 0, w.start, slices.Repeat([]string{"{"}, count/10)...)
			time.Sleep(10 * time.Second)
		}
		if applied, committed := offsets(); applied == 0 || applied > count/2 || committed != 0 {
			t.Errorf("the worker has read %d bad records and committed %d, while their dead letters are refused", applied, committed)
		}
		fault.Remove()
		w.Await("all dead letters are committed", func() bool {
			_, committed := offsets()
			return committed == count
		})
	})
}
