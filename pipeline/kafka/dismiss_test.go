package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
)

// These tests check source.dismiss, and what a bad record does to windows that have been written.

// dismissing adds a list of dismissed records to a spec.
func dismissing(text, positions string) string {
	return strings.Replace(text, "format: json", "format: json, dismiss: ["+positions+"]", 1)
}

func TestDismiss(t *testing.T) {
	text := fmt.Sprintf(warnedDays, ", time: at", ", idle: off, updates: {revise: 90d}")
	// Each of three days has a good record, a bad one and another good one. The bad ones are at the offsets 1, 4 and 7.
	withBadRecords := func(t *testing.T) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		halfGood := dated(onApril(3, 6), "1") + "\n" + dated(onApril(3, 6), `"one"`)
		for i, bad := range []string{`{"at":`, dated(onApril(2, 6), `"one"`), halfGood} {
			at := onApril(1+i, 6)
			w.putTexts("t1", 0, at, dated(at, "1"), bad, dated(at, "1"))
		}
		return w
	}
	all := dismissing(text, "t1/0/7, t1/0/1, t1/0/4")

	t.Run("only the listed records", virtually(func(t *testing.T) {
		w := withBadRecords(t)
		log := w.mustRun(dismissing(text, "t1/0/7, t1/0/1, t1/1/4, t2/0/4"))
		w.wantWarnings("out", "1: 2", "2: 2 bad-records", "3: 2")
		w.wantLog(log, "1 row from topic t1", "t1/0/4")
		if n := len(w.inOrder("p-dead-letter")); n != 1 {
			t.Errorf("got %d dead letters, want 1", n)
		}
	}))
	t.Run("on_error: fail passes them", virtually(func(t *testing.T) {
		w := withBadRecords(t)
		strict := strings.Replace(all, "idle: off", "idle: off, on_error: fail", 1)
		w.mustRun(strict)
		if report, _, err := w.backfill(strict, overwriting); err != nil || report.Bad != 0 {
			t.Errorf("got %+v and %v, want no bad records", report, err)
		}
		w.wantWarnings("out", "1: 2", "2: 2", "3: 2")
	}))
	t.Run("a replay", virtually(func(t *testing.T) {
		minutes := grouped("id", "1m", ", idle: off")
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"a","x":1}`, `{"id":`, `{"id":"a","x":1}`)
		w.mustRun(minutes, keepOpen)
		w.mustRun(dismissing(minutes, "t1/0/1"))
		w.wantWarnings("out", "1 a: 2")
	}))
	t.Run("a stored warning does not say whose it is, and stays", virtually(func(t *testing.T) {
		w := withBadRecords(t)
		w.mustRun(text, keepOpen)
		w.mustRun(all)
		w.wantWarnings("out", "1: 2 bad-records", "2: 2 bad-records", "3: 2 bad-records")
	}))
	t.Run("a backfill clears the warning for good", virtually(func(t *testing.T) {
		w := withBadRecords(t)
		w.mustRun(text)
		w.wantBackfill(text, overwriting, 3, 0)
		w.wantBackfill(all, overwriting, 3, 0)
		w.wantBackfill(all, overwriting, 0, 0)
		w.wantWarnings("out", "1: 2", "2: 2", "3: 2")
		w.wantWarnings("out-updates", "1: 2", "2: 2", "3: 2")

		w.putTexts("t1", 0, onApril(4, 0), dated(onApril(1, 6), "1"))
		w.mustRun(all)
		w.wantWarnings("out-updates", "1: 3", "2: 2", "3: 2")
	}))
	t.Run("a later spec can read one", virtually(func(t *testing.T) {
		w := withBadRecords(t)
		lenient := strings.Replace(all, "sum(x)", "sum(number(x))", 1)
		w.wantLog(w.mustRun(lenient), "dismissed-readable", "t1/0/4", "t1/0/7")
		w.wantLog(w.mustBackfill(lenient, overwriting), "dismissed-readable", "t1/0/4", "t1/0/7")
		w.wantWarnings("out", "1: 2", "2: 3", "3: 4")
	}))
	t.Run("a record from the future keeps its warning", virtually(func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 6), dated(onApril(1, 6), "1"), dated(time.Now().AddDate(9, 0, 0), "1"))
		w.wantLog(w.mustRun(all), "dismissed-readable")
		w.wantWarnings("out", "1: 1 future-records")
	}))
}

// The bad record comes after a reading that still waits when the span closes.
func TestDismissedRecordWaitsForSpans(t *testing.T) {
	for want, partition := range map[string]int{"": 0, "bad-records": 1} {
		t.Run(fmt.Sprint("listed in partition ", partition), virtually(func(t *testing.T) {
			w := newSpanWorld(t, time.Minute)
			w.putTexts("bench", 0, w.at(300), `{"x": 1}`)
			position := fmt.Sprintf("bench/%d/%d", partition, len(w.inOrder("bench")))
			w.putTexts("bench", 0, w.at(100), `{"x":`)
			w.declare("near", 90, 110, 130)
			p := w.launch(nil, testkit.Parsed(t, dismissing(fmt.Sprintf(spansSpec, "1h"), position)))
			defer p.stop()
			w.await("the result", func() bool { return len(w.sums()) == 1 })
			if got := strings.Join(records.WarningsOf(w.inOrder("out")[0]), ","); got != want {
				t.Errorf("got the warnings %q, want %q", got, want)
			}
		}))
	}
}

func TestLateBadRecordIsRevised(t *testing.T) {
	for name, source := range map[string]string{"by its field": ", time: at", "by its timestamp": ""} {
		t.Run(name, virtually(func(t *testing.T) {
			text := fmt.Sprintf(warnedDays, source, ", idle: off, updates: {revise: 90d}")
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			for _, at := range []time.Time{onApril(1, 6), onApril(2, 6), onApril(3, 6)} {
				w.putTexts("t1", 0, at, dated(at, "1"))
			}
			w.mustRun(text)
			w.putTexts("t1", 0, onApril(2, 7), dated(onApril(2, 7), `"one"`))
			w.mustRun(text)
			w.wantWarnings("out-updates", "1: 1", "2: 1 bad-records", "3: 1")
		}))
	}
}

// Late records put b ahead of a, but nothing says that the bad one among them is not a's.
func TestKeptResultGetsTheWarning(t *testing.T) {
	for name, more := range map[string]string{"top": ", top: {by: v, n: 1, rank: place}", "having": ", having: v > 2"} {
		t.Run(name, virtually(func(t *testing.T) {
			text := grouped("id", "1h", more)
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putTexts("t1", 0, onApril(1, 0), `{"id":"a","x":3}`, `{"id":"b","x":1}`)
			w.mustRun(text)
			w.putTexts("t1", 0, onApril(1, 0), `{"id":`, `{"id":"a","x":-1}`, `{"id":"b","x":9}`)
			w.wantBackfill(text, withdrawing, 1, 0)
			w.wantWarnings("out", "1 a: 1 bad-records", "1 b: 2 bad-records")
			w.wantSum("out", 13)

			// The added warning does not show that the bad record is older than the result.
			w.wantBackfill(text, withdrawing, 0, 0, completeFrom(onApril(1, 0)))
			if n := len(w.inOrder("out")); n != 3 {
				t.Errorf("the sink has %d records after a repeated backfill, want 3", n)
			}
			w.wantLog(w.wantBackfill(daysOfOut, overwriting, 0, 0), "leftover results")

			w.wantBackfill(dismissing(text, "t1/0/2"), withdrawing, 1, 1)
			w.wantStanding("out", "b 0-1")
			if got := records.WarningsOf(w.standing("out")["b 0-1"]); got != nil {
				t.Errorf("the winner has the warnings %v", got)
			}
			w.mustBackfill(daysOfOut, overwriting)
			w.wantSum("days", 10)
		}))
	}
}
