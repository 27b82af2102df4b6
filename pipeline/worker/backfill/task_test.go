package backfill_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestBackfillRefusesTheSinkOfAnotherPipeline(t *testing.T) {
	dryCase(t, "by its results", 1, func(w dryWorld) {
		named := func(name, sink string) string {
			return strings.Replace(hourlySums("sink: {topic: "+sink+", partitions: 1, config: {retention.ms: -1}}"), "  p:", "  "+name+":", 1)
		}
		hour := func(from float64) backfill.Request {
			return backfill.Request{From: atHour(from), To: atHour(from + 1), Mode: backfill.Elsewhere}
		}
		w.put(0, "a", 0.5, 1.5)
		w.runLive(named("other", "live"))
		_, _, err := program.Backfill(w.World, named("p", "live"), hour(1))
		w.WantLog(fmt.Sprint(err), `live is the sink of pipeline "other", so choose another --sink`)
		w.want("results in the live sink", len(w.InOrder("live")), 1)

		// A backfill does not make a topic a live sink, and a pipeline's own results are no obstacle.
		program.WantBackfill(w.World, named("other", "trial"), hour(0), 1, 0)
		program.WantBackfill(w.World, named("p", "trial"), hour(1), 1, 0)
		program.WantBackfill(w.World, named("other", "live"), hour(1), 1, 0)
	})
}
