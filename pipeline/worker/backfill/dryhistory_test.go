package backfill_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestDryRunHistory(t *testing.T) {
	dryCase(t, "the spec has changed", 1, func(w dryWorld) {
		changed := hourlySums("aggregates: {v: sum(x) * 2}")
		w.put(0, "a", 0.5, 1.5, 2.5)
		w.runLive(hourlySums())
		w.put(0, "a", 3.5, 4.5)
		w.runLive(changed)
		run := w.dry(changed, 0, 5)
		ofWorker := w.InOrder("out")[0]
		w.wantHours("without a record", func(r *stream.Result) bool { return run.MayHaveChanged(r, nil) }, 0, 1)
		w.wantHours("with a record of a worker", func(r *stream.Result) bool { return run.MayHaveChanged(r, ofWorker) }, 0, 1)
		w.wantHours("in a former shard", func(r *stream.Result) bool { return run.MayHaveChanged(inShard(7, r), nil) }, 0, 1)
		w.wantHours("HadRowsAhead", run.HadRowsAhead)
		w.wantHours("HasLostTopic", run.HasLostTopic)
		w.wantHours("MayLackSamples", run.MayLackSamples)
		w.want("ResultTopics", run.ResultTopics(), "[]")

		for text, want := range map[string]bool{hourlySums(): true, changed: false} {
			program.MustBackfill(w.World, text, backfill.Request{From: atHour(0), To: atHour(1), Mode: backfill.Overwrite})
			stored := w.InOrder("out")
			w.want("with a record of a backfill", run.MayHaveChanged(storedResult("a", 0, 1), stored[len(stored)-1]), want)
		}
	})
	dryCase(t, "the pipeline has skipped windows", 1, func(w dryWorld) {
		text := hourlySums("start: 2026-04-01T02:00:00Z")
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(text)
		leavingOut := func(firstCloses map[string]int64, skippedThrough string, want ...string) {
			w.T.Helper()
			run := w.locate(text, hoursBetween(0, 5))
			run.LeaveOutSkipped(firstCloses)
			run.compute().wantResults(want...)
			w.want("SkippedThrough", hourText(run.SkippedThrough()), skippedThrough)
		}
		leavingOut(nil, "none", "a 0-1 n=1", "a 1-2 n=1", "a 2-3 n=1")
		leavingOut(map[string]int64{}, "2", "a 2-3 n=1")
		leavingOut(map[string]int64{"out": hourNanos(4)}, "2", "a 2-3 n=1")
		leavingOut(map[string]int64{"out": hourNanos(2)}, "1", "a 1-2 n=1", "a 2-3 n=1")
		leavingOut(map[string]int64{"out": hourNanos(1)}, "none", "a 0-1 n=1", "a 1-2 n=1", "a 2-3 n=1")
	})
	dryCase(t, "a counter has lost samples", 1, func(w dryWorld) {
		text := hourlySums("aggregates: {v: increase(x)}", "max_gap: 2h")
		w.put(0, "a", 0.2, 0.5, 1.5, 2.5, 3.5, 4.5, 5.5, 6.5)
		w.runLive(text)
		earliest := completeFrom(time.Time{})
		w.wantHours("before the loss", w.dry(text, 0, 6, earliest).MayLackSamples)
		w.DeleteBefore("t1", 1) // The first hour is incomplete, and its samples count for two more.
		w.wantHours("with --complete-from earliest", w.dry(text, 0, 6, earliest).MayLackSamples, 0, 1, 2)
		w.wantHours("without that flag", w.dry(text, 0, 6).MayLackSamples)
	})
	dryCase(t, "max_future has rejected a row", 1, func(w dryWorld) {
		text := hourlySums(sourceWith("time: at"))
		ahead := time.Now().Add(48 * time.Hour)
		w.putDated(0.5, "1")
		w.putText(0, 0.6, dated(ahead, "1"))
		w.putDated(1.5, "1")
		w.runLive(text)
		run := w.dry(text, 0, 5)
		w.wantHours("HadRowsAhead", run.HadRowsAhead)
		window := &stream.Result{Sink: "out", Start: ahead.Truncate(time.Hour).UnixNano(), End: ahead.Truncate(time.Hour).Add(time.Hour).UnixNano()}
		w.want("HadRowsAhead at its date", run.HadRowsAhead(window), true)
	})
	dryCase(t, "a topic has been deleted", 1, func(w dryWorld) {
		w.Create("t2", nil)
		w.put(0, "a", 0.5, 2.5)
		w.PutTexts("t2", 0, atHour(2.5), `{"id":"b","x":1}`)
		w.runLive(hourlySums())
		deleteTopic(w.World, "t2")
		w.put(0, "a", 6.5)
		w.runLive(hourlySums())
		run := w.dry(hourlySums(), 0, 6)
		w.want("HasLostTopic", run.HasLostTopic(storedResult("a", 2, 3)), true)
		w.want("HasLostTopic in a window that ends later", run.HasLostTopic(storedResult("a", 2, 9001)), true)
		w.want("HasLostTopic in the next year", run.HasLostTopic(storedResult("a", 9000, 9001)), false)
	})
	dryCase(t, "an earlier stage has rewritten a result", 1, func(w dryWorld) {
		first := hourlySums("sink: {topic: out, partitions: 1, time: start, config: {retention.ms: -1}}")
		second := laterStage("days", "out", "window: 2h")
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5, 4.5, 5.5)
		w.runLive(first)
		w.runLive(second)
		run := w.dry(second, 0, 4)
		w.want("ResultTopics", run.ResultTopics(), "[out]")
		w.want("RewrittenInputs", run.RewrittenInputs("out"), "[]")
		w.want("HasWorkLeft", run.HasWorkLeft(), false)

		w.put(0, "a", 1.6)
		program.MustBackfill(w.World, first, backfill.Request{From: atHour(1), To: atHour(2), Mode: backfill.Overwrite})
		run = w.dry(second, 0, 4)
		w.want("RewrittenInputs", slices.Compact(run.RewrittenInputs("out")), []int64{hourNanos(1.5)}) // A result counts at the middle of its window.
		w.want("HasWorkLeft", run.HasWorkLeft(), true)
		w.runLive(second)
		w.want("HasWorkLeft once it is read", w.dry(second, 0, 4).HasWorkLeft(), false)
	})
}
