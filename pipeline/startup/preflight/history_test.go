package preflight_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

const bySeconds = `pipelines: {p: {source: {topics: mount, format: json, time: ts%s}, window: 1h, operations: sum, sink: {format: json, config: {retention.ms: %s}}}}`

// The event time decides whether a sink keeps a result, also of records that come after the first start.
func TestResultsThatRetentionRemoves(t *testing.T) {
	const warning = "the broker will remove results as they are written"
	for _, c := range []struct {
		retention string
		later     bool
		want      int
	}{{"7d", false, 1}, {"7d", true, 1}, {"-1", false, 0}} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		text, before := fmt.Sprintf(bySeconds, "", c.retention), ""
		if c.later {
			before, _ = program.RunLogged(w, text)
		}
		w.PutTexts("mount", 0, time.Now(), `{"ts":"2020-03-04 05:06:07","x":1}`, `{"ts":"2020-03-04 07:06:07","x":1}`)
		log, err := program.RunLogged(w, text)
		if err != nil || strings.Count(before+log, warning) != c.want || strings.Count(log, "--entity-name mount-aggregated --add-config retention.ms=-1") != 2*c.want { // as command and as repair
			t.Errorf("%+v: %v\n%s", c, err, log)
		}
	}
}

// With time, a record counts whatever its timestamp is, and a changed spec finds it again.
func TestUselessTimestamps(t *testing.T) {
	const hour = 1_699_999_200
	for _, ms := range []int64{-1, 0, (hour - 86400) * 1000, 4e12} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		for i, at := range []int{hour - 1, hour + 10, hour + 1740} {
			w.PutTexts("mount", 0, time.UnixMilli(ms), fmt.Sprintf(`{"ts":%d,"x":%d}`, at, 1<<i))
		}
		if sum, err := program.RunPlain(w, fmt.Sprintf(bySeconds, ", where: x != 2", "-1"), false); err != nil || sum.Aggregated != 2 {
			t.Errorf("timestamp %d: %+v, %v", ms, sum, err)
		}
		_, err := program.RunPlain(w, fmt.Sprintf(bySeconds, "", "-1"), true)
		if got := w.Texts("mount-aggregated"); err != nil || len(got) != 2 || !strings.Contains(got[1], `"sum_x":6`) {
			t.Errorf("timestamp %d: %s, %v", ms, got, err)
		}
	}
}
