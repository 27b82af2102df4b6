package preflight_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestAgesOfResults(t *testing.T) {
	play(t, "resultage", func(s *scene) {
		for _, name := range []string{"t", "out", "out-updates"} {
			s.topic(name)
		}
		limiting := func(topic string, age time.Duration) *call {
			return s.with(configured(topic, cluster.TimestampBefore, fmt.Sprint(age.Milliseconds())))
		}
		hourly := reading("t") + ", sink: out, window: {size: 1h, grace: 1m}"
		limiting("out", 31*time.Minute).check("half a window and the grace", hourly, finding.ResultsRefused)
		limiting("out", 31*time.Minute+time.Millisecond).check("a millisecond more is enough", hourly)
		limiting("out", time.Hour).check("hours", reading("t")+", sink: out, window: {size: 4h, grace: 0s}", finding.ResultsRefused)
		limiting("out", time.Hour).check("days", reading("t")+", sink: out, window: {size: 2d, grace: 1d}", finding.ResultsRefused, finding.SnapshotsRequired)
		limiting("out", time.Hour).check("a day can have 25 hours", reading("t")+", sink: out, window: {size: 1d, grace: 0s, timezone: Europe/Berlin}", finding.ResultsRefused)
		limiting("out", time.Minute).check("sessions", reading("t")+", sink: out, window: {session: 5m, max: 1h, grace: 1m}", finding.ResultsRefused)
		revising := hourly + ", updates: {revise: 1h}"
		limiting("out-updates", 90*time.Minute).check("half a window and revise", revising, finding.ResultsRefused)
		limiting("out-updates", 90*time.Minute+time.Millisecond).check("a millisecond more is enough for revisions", revising)
		limiting("out", 90*time.Minute).check("the sink gets no revisions", revising)

		strict := configured("t", "default "+cluster.TimestampBefore, "60000")
		s.with(strict).check("a new sink does without the default limit", reading("t")+", window: 1h", finding.TimestampLimitLifted)
		s.with(strict).check("a limit in the spec stays", reading("t")+", window: 1h, sink: {config: {message.timestamp.before.max.ms: 120000}}", finding.ResultsRefused)
		s.with(strict).check("a wide limit in the spec replaces the default", reading("t")+", window: 1h, sink: {config: {message.timestamp.before.max.ms: 86400000}}")

		s.put("t", 3*time.Hour, xOne)
		limiting("out", 2*time.Hour).check("a first start writes old results", hourly, finding.ResultsRefused)
		limiting("out", 4*time.Hour).check("the history is within the limit", hourly)
		limiting("out", 2*time.Hour).check("it begins within the limit", hourly+", start: -1h")
		limiting("out", 2*time.Hour).check("it reads no history", hourly+", start: latest")
	})
}
