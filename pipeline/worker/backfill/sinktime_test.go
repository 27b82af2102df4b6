package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// A sink gets results of all three kinds. Resumes, backfills and a successor under another name recognize all of them.
func TestSinkTimeChangesWithinOneSink(t *testing.T) {
	const template = `pipelines: {p: {source: {topics: t1, format: json}, group_by: id, window: %s, aggregates: {v: sum(x)},
  sink: {topic: out, partitions: 1, format: %s, time: %s, config: {retention.ms: -1}}}}`
	for _, format := range []string{"avro", "json", "influx"} {
		for _, window := range []string{"1h", "{session: 1h}"} {
			t.Run(format+" "+window, world.Virtually(func(t *testing.T) {
				w := world.New(t, 1, map[string]int32{"t1": 1})
				registries := func(c *kafka.Config) { c.Registries = program.Config(w, "w").Registries }
				byStart := fmt.Sprintf(template, window, format, "start")
				byEnd := fmt.Sprintf(template, window, format, "end")
				put := func(n time.Duration) { w.PutEvery("t1", world.April.Add(n*3*world.Day), 20*time.Minute, 2) }

				put(0)
				program.MustRun(w, fmt.Sprintf(template, window, format, "middle"), registries)
				put(1)
				program.MustRun(w, byStart, registries)
				loseOffsets(w)
				put(2)
				program.MustRun(w, byStart, registries, resumeFromSink)
				put(3)
				program.MustRun(w, byEnd, registries)
				loseOffsets(w)
				put(4)
				program.MustRun(w, byEnd, registries, resumeFromSink)
				program.MustBackfill(w, byStart, backfill.Request{Mode: backfill.OnlyMissing}, registries)
				program.MustRun(w, strings.Replace(byStart, "{p:", "{successor:", 1), registries, resumeFromSink)

				all := w.InOrder("out")
				if len(all) != 5 {
					t.Fatalf("the sink has %d results, want 5", len(all))
				}
				times := []spec.SinkTime{"middle", "start", "start", "end", "end"}
				for i, r := range all {
					start, end := cluster.BoundsOf(r)
					if first := world.April.Add(time.Duration(i) * 3 * world.Day).UnixNano(); start != first || end <= start || end > first+int64(time.Hour) {
						t.Errorf("result %d has the bounds %d and %d, but begins at %d", i, start, end, first)
					}
					middle, size := cluster.WindowOf(r)
					want := world.April.Add(time.Duration(i)*3*world.Day).Unix() + int64(size/2)
					if int64(middle) != want || r.Timestamp.Unix() != want || records.SinkTimeOf(r) != times[i] || cluster.RecordedWindowOf(r).IsSession() == (window == "1h") {
						t.Errorf("result %d has the middle %.0f and the timestamp %d, want %d: %q", i, middle, r.Timestamp.Unix(), want, r.Headers)
					}
				}

				log := program.MustBackfill(w, byStart, backfill.Request{Mode: backfill.Overwrite}, registries)
				w.WantLog(log, "replaced 3 results from before a change of sink.time")
				w.WantNoLog(log, "The sink has")
			}))
		}
	}
}

func TestSinkTimeKeepsOpenWindowsAndEndsRevisions(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.PutOne("t1", start.Add(3*time.Hour))
		program.MustRun(w, revisedHours, func(c *kafka.Config) { c.CloseOpen = false })
		text := strings.Replace(revisedHours, "partitions: 1", "partitions: 1, time: start", 1)
		program.MustRun(w, text)

		w.PutEvery("t1", start, 3*time.Hour, 2) // One late record is from before the change, and one from after it.
		w.WantLog(program.MustRun(w, text), "not revised", "sink.time")
		w.WantCounts("hours-updates", 11, 11, 11, 2)
		wantLetters(w, 1)
	})
}
