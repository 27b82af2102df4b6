package backfill_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func (r *testedRun) warnings() (all []string) {
	r.w.T.Helper()
	found, err := r.Warnings(r.w.T.Context())
	if err != nil {
		r.w.T.Fatal(err)
	}
	for _, warning := range found {
		all = append(all, fmt.Sprint(warning.Warning, " ", periodText(engine.Gap{From: warning.From, To: warning.To})))
	}
	slices.Sort(all)
	return all
}

func TestDryRunWarnings(t *testing.T) {
	const badRecord = `{"id":"a","x":"one"}`
	expecting := sourceWith("expect: [x < 5]")
	dryCase(t, "windows with and without results", 1, func(w dryWorld) {
		text := hourlySums(expecting, "having: v < 5")
		w.put(0, "a", 0.5)
		w.putText(0, 1.5, badRecord)
		w.putText(0, 2.5, `{"id":"a","x":9}`)
		w.put(0, "a", 3.5)
		w.putText(0, 3.6, badRecord)
		w.runLive(text)
		w.want("all closed windows", w.dry(text, 0, 5).warnings(), "[bad-records 1-2 unexpected-values 2-3]")
		w.want("the first", w.dry(text, 0, 1).warnings(), "[]")
		w.want("the last", w.dry(text, 2, 3).warnings(), "[unexpected-values 2-3]")
	})
	dryCase(t, "the source has lost records", 1, func(w dryWorld) {
		w.put(0, "a", 0.2, 0.5, 1.5, 2.5, 3.5)
		w.runLive(hourlySums())
		w.DeleteBefore("t1", 1)
		w.want("estimated", w.dry(hourlySums(), 0, 2).warnings(), "[start-estimated 1-2]")
		w.want("with --complete-from", w.dry(hourlySums(), 0, 2, completeFrom(atHour(1))).warnings(), "[]")
	})
	dryCase(t, "only the times in spans count", 1, func(w dryWorld) {
		w.putText(0, 0.6, badRecord)
		w.putText(0, 1.1, badRecord)
		w.putText(0, 1.5, badRecord)
		w.put(0, "a", 1.6, 9)
		w.declare(0, 1)
		w.runLive(declaredSpans)
		w.want("warnings", w.dry(declaredSpans, 0.5, 5).warnings(), "[bad-records 1.5-1.5]")
	})
	dryCase(t, "a session that having drops reaches beyond the request", 1, func(w dryWorld) {
		text := hourlySums(halfHourSessions, "having: v > 100")
		w.put(0, "a", 1, 1.25)
		w.putText(0, 1.5, badRecord)
		w.putText(0, 3, badRecord)
		w.put(0, "a", 9)
		w.runLive(text)
		w.want("warnings", w.dry(text, 0, 1.1).warnings(), "[bad-records 1.5-1.5]")
		w.want("before the session", w.dry(text, 0, 1).warnings(), "[]")
	})
}
