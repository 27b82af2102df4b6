package supervisor_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// The test process is always over this limit, so a pipeline stops once its state is an eighth of it.
func TestEachKindOfStateCountsAsMemory(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const limit = 1 << 20
		w := world.New(t, 1, map[string]int32{"requests": 1})
		texts := make([]string, 20_000)
		for i := range texts {
			texts[i] = fmt.Sprintf(`{"id":%d,"v":1}`, i)
		}
		w.PutTexts("requests", 0, world.Epoch, texts...)
		for name, c := range map[string]struct{ source, settings, says string }{
			"groups":   {"", "window: 9m, group_by: id, aggregates: {x: sum(v)}", "such as a request id"},
			"sessions": {"", "window: {session: 9m, max: 1h}, group_by: id, aggregates: {x: sum(v)}", "such as a request id"},
			"distinct": {"", "window: 9m, aggregates: {x: count_distinct(id)}", "approximate functions"},
			"samples":  {"", "window: 9m, aggregates: {x: median(id)}", "approximate functions"},
			"unique":   {", unique: {by: id, within: 1h}", "window: 9m, aggregates: {x: sum(v)}", "Shorten unique.within"},
		} {
			plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {%s: {source: {topics: requests, format: json%s}, idle: 1h, sink: %[1]s, %[3]s}}",
				name, c.source, c.settings))
			cfg := program.Config(w, name)
			cfg.MemoryLimit = func() int64 { return limit }
			cfg.Monitor = kafka.NewMonitor()
			ctx, cancel := context.WithTimeout(t.Context(), world.Patient)
			_, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
			cancel()
			if !supervisor.IsOutOfMemory(err) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: got %v, want a stop that says %q", name, err, c.says)
			}
			if cfg.Monitor.Pipelines()[0].Fatal {
				t.Errorf("%s: the stop makes the liveness check fail", name)
			}
		}
	})
}
