package preflight_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestHistoryThatSinksWouldRemove(t *testing.T) {
	play(t, "sinkretention", func(s *scene) {
		s.topic("t")
		s.put("t", 3*world.Day, xOne, xOne)
		s.topic("out")
		keeping := func(kept time.Duration) *call {
			return s.with(configured("out", cluster.RetentionMS, fmt.Sprint(kept.Milliseconds())))
		}
		existing := reading("t") + ", sink: out"
		keeping(3*world.Day-50*time.Second).check("a minute is tolerated", existing)
		keeping(3*world.Day-70*time.Second).check("more is not", existing, finding.SinkRetention)
		keeping(world.Day).check("a start at a time", existing+", start: '2026-05-30T00:00:00Z'", finding.SinkRetention)
		keeping(world.Day).check("a start before the records", existing+", start: '2026-01-01T00:00:00Z'", finding.SinkRetention)
		keeping(world.Day).check("a start further ago than the records", existing+", start: -9d", finding.SinkRetention)
		s.with(configured("out", cluster.RetentionMS, "3600000"), configured("t", "default "+cluster.RetentionMS, "")).
			check("an existing sink needs no assumption", existing, finding.SinkRetention)
		keeping(world.Day).check("a start within the retention", existing+", start: -23h")
		keeping(world.Day).check("a start at the end", existing+", start: latest")
		s.with(failing("Settings out", errDown)).check("the retention is unknown", existing)
		s.with(configured("t", "default "+cluster.RetentionMS, world.DaysMS(2))).check("a new sink outlasts the default of the brokers", reading("t"))
		s.check("unless the spec sets its retention", reading("t")+", sink: {config: {retention.ms: 2d}}", finding.SinkRetention)

		s.topic("timed", `{"x":1,"at":0}`, `{"x":1,"at":1770000000}`, `{"x":1,"at":1780271940}`)
		s.check("event times count unless they are unset", reading("timed", "time: at")+", sink: out", finding.SinkRetention)

		s.topic("empty")
		keeping(world.Day).check("a day's result is half a day old", reading("empty")+", sink: out, window: 1d", finding.ResultsShortLived)
		s.check("the spec sets that retention", reading("empty")+", window: 1d, sink: {config: {retention.ms: 1d}}", finding.ResultsShortLived)
	})
}
