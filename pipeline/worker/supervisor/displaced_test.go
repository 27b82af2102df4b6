package supervisor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// Two teams have given their pipelines the same name. A rollout differs in that the new version reads some of the topics.
func TestDisplacedByPipelineWithOtherTopics(t *testing.T) {
	for topics, isClash := range map[string]bool{"clicks": true, "[clicks, orders]": false} {
		t.Run(topics, world.Virtually(func(t *testing.T) {
			w := world.NewBare(t, "orders", "refunds", "clicks")
			launch := func(instance, topics string) *program.Process {
				plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: "+topics+", format: json}, window: 1m, operations: sum}}")
				return program.Launch(w, func(c *kafka.Config) {
					c.Instance = instance
					c.Timing = member.Timing{}
					c.Registries = nil
				}, plan)
			}
			first := launch("first", "[orders, refunds]")
			defer first.Stop()
			want := func(when string, state status.State, isRaised bool) {
				t.Helper()
				problems := first.ProblemsOf("p")
				hasProblem := strings.Contains(problems, "standing-by: ") && strings.Contains(problems, "orders")
				if got := first.State("p").State; got != state || hasProblem != isRaised {
					t.Errorf("%s, the worker is %v with the problems %q", when, got, problems)
				}
			}
			time.Sleep(time.Minute)
			second := launch("second", topics)
			time.Sleep(9 * time.Minute)
			want("after nine minutes", status.Superseded, false)

			third := launch("third", topics) // A rebalance does not begin the ten minutes again.
			time.Sleep(2 * time.Minute)
			want("after eleven minutes", status.Superseded, isClash)

			for _, other := range []*program.Process{second, third} {
				if err := other.Stop(); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(2 * time.Minute)
			want("when the others have left", status.Reading, false)
		}))
	}
}
