package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The more ticks a checkpoint has, the more coarsely it rounds the clock for max_future. So a month must not collect the
// ticks of its minutes at each change of the spec, or it would accept records that they refuse.
func TestMonthRefusesFutureRecordsAfterManyChanges(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const minutesAndMonths = `pipelines: {p: {source: {topics: t1, format: json}, window: {size: 1m, grace: 12m},
  rollups: 1mo, operations: %s, sink: "out-{size}"}}`
		const deploys, recordsEach = 9, 13
		keepOpen := func(c *kafka.Config) { c.CloseOpen = false }
		w := world.New(t, 1, map[string]int32{"t1": 1})
		var text string
		for deploy := range deploys {
			text = fmt.Sprintf(minutesAndMonths, []string{"sum", "[sum, max]"}[deploy%2])
			for range recordsEach {
				w.PutOne("t1", time.Now())
				program.MustRun(w, text, keepOpen)
				time.Sleep(time.Minute)
			}
		}
		for range 4 {
			time.Sleep(15 * time.Minute)
			w.PutOne("t1", time.Now().Add(15*time.Minute))
			program.MustRun(w, text, keepOpen)
		}
		time.Sleep(time.Hour)
		program.MustRun(w, text)
		w.WantCounts("out-1mo", deploys*recordsEach)
	})
}

// The second record was 8 minutes ahead when it was read, which only the checkpoint of the minutes remembers.
func TestAllSizesApplyALowerMaxFuture(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const minutesAndDays = `pipelines: {p: {source: {topics: t1, format: json}, max_future: %s,
  window: {size: 1m, grace: 30m}, rollups: 1d, operations: sum, sink: "out-{size}"}}`
		keepOpen := func(c *kafka.Config) { c.CloseOpen = false }
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", time.Now(), 8*time.Minute, 2)
		program.MustRun(w, fmt.Sprintf(minutesAndDays, "1h"), keepOpen)
		time.Sleep(10 * time.Minute)
		w.PutOne("t1", time.Now())
		program.MustRun(w, fmt.Sprintf(minutesAndDays, "1h"), keepOpen)
		program.MustRun(w, fmt.Sprintf(minutesAndDays, "1m"))
		w.WantCounts("out-1m", 1, 1)
		w.WantCounts("out-1d", 2)
	})
}
