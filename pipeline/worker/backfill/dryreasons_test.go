package backfill_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

const (
	revisionsTopic = "out-updates"
	revisingLong   = "updates: {revise: 365d}"
)

func TestDryRunSaysWhyAResultIsKept(t *testing.T) {
	dryCase(t, "a leftover, and one whose records may be rejected", 1, func(w dryWorld) {
		text := hourlySums(revisingLong)
		w.put(0, "b", 0.5)
		w.putText(0, 1.5, `{"id":"b","x":1,"y":"one"}`)
		w.put(0, "a", 2.5, 3.5)
		w.runLive(text)
		run := w.dry(hourlySums(revisingLong, "aggregates: {v: sum(x), u: sum(y)}", sourceWith(`where: 'id == "a" || y != nil'`)), 0, 3)
		run.wantResults("a 2-3 n=1")
		w.want("reasons of computed results", run.whyKept, "map[]")
		w.want("the leftover", run.WhyKept(storedResult("b", 0, 1), nil), "")
		w.WantLog(run.WhyKept(storedResult("b", 1, 2), nil), "may be among the rejected ones")
		w.want("the leftover in the updates topic", run.WhyKept(storedResult("b", 0, 1), w.InOrder(revisionsTopic)[0]), "")
		w.want("RefuseWithdrawal", run.RefuseWithdrawal(w.T.Context()), nil)
	})
	dryCase(t, "a backfill has counted more", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.5)
		w.runLive(hourlySums())
		run := w.locate(hourlySums(), hoursBetween(0, 1))
		w.put(0, "a", 0.6)
		program.MustBackfill(w.World, hourlySums(), backfill.Request{From: atHour(0), To: atHour(1), Mode: backfill.Overwrite})
		w.WantLog(run.compute().whyKept["a 0-1 n=1"], "has counted more records")
	})
	dryCase(t, "the source may have lost records", 1, func(w dryWorld) {
		w.put(0, "a", 1.2)
		w.put(0, "b", 1.3)
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(hourlySums())
		w.DeleteBefore("t1", 2)
		run := w.dry(hourlySums(), 1, 3)
		run.wantResults("a 1-2 n=1", "a 2-3 n=1")
		w.WantLog(run.whyKept["a 1-2 n=1"], "may have lost records of this window", backfill.CompleteFromAdvice)
		w.want("a result that is as before", run.whyKept["a 2-3 n=1"], "")
		w.WantLog(run.WhyKept(storedResult("b", 1, 2), nil), "would leave this window as it is")
		w.want("with --complete-from", w.dry(hourlySums(), 1, 3, completeFrom(atHour(1))).whyKept, "map[]")
	})
	dryCase(t, "a counter may have lost samples", 1, func(w dryWorld) {
		text := hourlySums("aggregates: {v: increase(x)}")
		w.putText(0, 0.5, `{"id":"b","x":5}`)
		for h := 0; h <= 72; h += 12 {
			w.putText(0, float64(h)+0.6, fmt.Sprintf(`{"id":"a","x":%d}`, h))
		}
		w.putText(0, 72.7, `{"id":"b","x":9}`)
		w.putText(0, 74, `{"id":"a","x":300}`)
		w.runLive(text)
		w.DeleteBefore("t1", 2)
		run := w.dry(text, 72, 73)
		w.WantLog(run.whyKept["b 72-73 n=1"], "may have removed earlier samples of a counter")
		w.want("a counter with recent samples", run.whyKept["a 72-73 n=1"], "")
	})
	dryCase(t, "a session is at the edge of the range", 1, func(w dryWorld) {
		w.put(0, "a", 1, 1.25, 3, 12)
		w.runLive(hourlySums(halfHourSessions))
		run := w.dry(hourlySums(halfHourSessions, sourceWith("where: x > 1")), 1.1, 5)
		w.WantLog(run.WhyKept(storedSession("a", 1, 1.25), nil), "Choose a longer range")
		w.want("a session within the range", run.WhyKept(storedSession("a", 3, 3), nil), "")
	})
	dryCase(t, "spans cannot be withdrawn", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 9)
		w.declare(0)
		w.runLive(declaredSpans)
		w.WantLog(fmt.Sprint(w.locate(declaredSpans, hoursBetween(0, 5)).RefuseWithdrawal(w.T.Context())), "--withdraw")
	})
}

func (r *testedRun) wantRevised(want bool) {
	r.w.T.Helper()
	isRevised, err := r.IsRevised(r.w.T.Context())
	r.w.want("IsRevised", fmt.Sprint(isRevised, err), fmt.Sprint(want, nil))
}

// awaitsRevision asks only about the windows that the run has computed.
func (r *testedRun) awaitsRevision(result *stream.Result) bool {
	return r.coversInAll(result) && r.AwaitsRevision(result)
}

func TestDryRunAwaitsRevisions(t *testing.T) {
	dryCase(t, "without updates", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 3.5)
		w.runLive(hourlySums())
		w.put(0, "a", 1.5)
		run := w.dry(hourlySums(), 0, 5)
		run.wantRevised(true)
		w.wantHours("AwaitsRevision", run.AwaitsRevision)
	})
	dryCase(t, "a late record has not been read", 1, func(w dryWorld) {
		text := hourlySums(revisingLong)
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(text)
		w.dry(text, 0, 5).wantRevised(true)
		w.put(0, "a", 1)
		run := w.dry(text, 1, 5)
		run.wantRevised(false)
		w.wantHours("AwaitsRevision", run.awaitsRevision, 1, 2)
		w.want("AwaitsRevision in another shard", run.AwaitsRevision(inShard(7, storedResult("a", 1, 2))), false)
		w.want("HasWorkLeft", run.HasWorkLeft(), false)
		w.dry(text, 3, 5).wantRevised(true) // It has no closed window.

		w.runLive(text)
		run.wantRevised(true)
		w.wantHours("AwaitsRevision afterwards", run.AwaitsRevision)
	})
	dryCase(t, "windows are too old to be revised", 1, func(w dryWorld) {
		text := hourlySums("updates: {revise: 2h}")
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5, 4.5)
		w.runLive(text)
		w.put(0, "a", 0.6)
		w.dry(text, 0, 2).wantRevised(true)
		run := w.dry(text, 0, 3)
		run.wantRevised(false)
		w.wantHours("AwaitsRevision", run.awaitsRevision, 2)
	})
	dryCase(t, "a late record has been read", 1, func(w dryWorld) {
		text := hourlySums(revisingLong)
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(text)
		w.put(0, "a", 1.6)
		live := program.LaunchSpec(w.World, text)
		w.Await("the late record is committed", func() bool {
			return live.State("p").Counts[stream.Partition{Topic: "t1"}].Offsets() == 1
		})
		w.want("stopping", live.Stop(), nil)
		run := w.dry(text, 0, 5)
		run.wantRevised(false)
		w.wantHours("AwaitsRevision", run.awaitsRevision, 1)
		for _, from := range []float64{0, 2} {
			run = w.dry(text, from, from+1)
			run.wantRevised(true)
			w.want("HasWorkLeft", run.HasWorkLeft(), true)
		}
	})
}
