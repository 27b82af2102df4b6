package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
)

// A sink gets results of all three kinds. Resumes, backfills and a successor under another name recognize all of them.
func TestSinkTimeChangesWithinOneSink(t *testing.T) {
	const template = `pipelines: {p: {source: {topics: t1, format: json}, group_by: id, window: %s, aggregates: {v: sum(x)},
  sink: {topic: out, partitions: 1, format: %s, time: %s, config: {retention.ms: -1}}}}`
	for _, format := range []string{"avro", "json", "influx"} {
		for _, window := range []string{"1h", "{session: 1h}"} {
			t.Run(format+" "+window, virtually(func(t *testing.T) {
				w := newWorld(t, 1, map[string]int32{"t1": 1})
				registries := func(c *Config) { c.Registries = w.config("w").Registries }
				byStart := fmt.Sprintf(template, window, format, "start")
				byEnd := fmt.Sprintf(template, window, format, "end")
				put := func(n time.Duration) { w.putEvery("t1", april.Add(n*3*day), 20*time.Minute, 2) }

				put(0)
				w.mustRun(fmt.Sprintf(template, window, format, "middle"), registries)
				put(1)
				w.mustRun(byStart, registries)
				w.loseOffsets()
				put(2)
				w.mustRun(byStart, registries, resumeFromSink)
				put(3)
				w.mustRun(byEnd, registries)
				w.loseOffsets()
				put(4)
				w.mustRun(byEnd, registries, resumeFromSink)
				w.mustBackfill(byStart, BackfillRequest{Mode: BackfillOnlyMissing}, registries)
				w.mustRun(strings.Replace(byStart, "{p:", "{successor:", 1), registries, resumeFromSink)

				all := w.inOrder("out")
				if len(all) != 5 {
					t.Fatalf("the sink has %d results, want 5", len(all))
				}
				times := []spec.SinkTime{"middle", "start", "start", "end", "end"}
				for i, r := range all {
					start, end := cluster.BoundsOf(r)
					if first := april.Add(time.Duration(i) * 3 * day).UnixNano(); start != first || end <= start || end > first+int64(time.Hour) {
						t.Errorf("result %d has the bounds %d and %d, but begins at %d", i, start, end, first)
					}
					middle, size := cluster.WindowOf(r)
					want := april.Add(time.Duration(i)*3*day).Unix() + int64(size/2)
					if int64(middle) != want || r.Timestamp.Unix() != want || records.SinkTimeOf(r) != times[i] || cluster.RecordedWindowOf(r).IsSession() == (window == "1h") {
						t.Errorf("result %d has the middle %.0f and the timestamp %d, want %d: %q", i, middle, r.Timestamp.Unix(), want, r.Headers)
					}
				}

				log := w.mustBackfill(byStart, BackfillRequest{Mode: BackfillOverwrite}, registries)
				w.wantLog(log, "replaced 3 results from before a change of sink.time")
				w.wantNoLog(log, "The sink has")
			}))
		}
	}
}

func TestSinkTimeKeepsOpenWindowsAndEndsRevisions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.putOne("t1", start.Add(3*time.Hour))
		w.mustRun(revisedHours, func(c *Config) { c.CloseOpen = false })
		text := strings.Replace(revisedHours, "partitions: 1", "partitions: 1, time: start", 1)
		w.mustRun(text)

		w.putEvery("t1", start, 3*time.Hour, 2) // One late record is from before the change, and one from after it.
		w.wantLog(w.mustRun(text), "not revised", "sink.time")
		w.wantCounts("hours-updates", 11, 11, 11, 2)
		w.wantLetters(1)
	})
}
