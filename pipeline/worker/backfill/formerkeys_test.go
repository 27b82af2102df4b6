package backfill_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// A result without groups has the name of its topic or the id of its pipeline as its key. A pipeline cannot withdraw what
// it wrote under a former id, so its new result replaces that one.
func TestBackfillReplacesResultsOfAFormerID(t *testing.T) {
	for name, sink := range map[string]string{"one sink": "out-t1", "a sink for each topic": `"out-{topic}"`} {
		dryCase(t, name, 1, func(w dryWorld) {
			into := func(sink string) string {
				return hourlySums("group_by: []", "sink: {topic: "+sink+", partitions: 1, config: {retention.ms: -1}}")
			}
			w.put(0, "a", 0.5, 1.5)
			w.runLive(strings.Replace(into("out-t1"), "  p:", "  former:", 1))
			report, _, err := program.Backfill(w.World, into(sink), backfill.Request{From: atHour(0), To: atHour(2), Mode: backfill.Overwrite})
			w.want("written, replaced and the error", fmt.Sprint(report.Written, report.Replaced, err), "2 1 <nil>")
		})
	}
}
