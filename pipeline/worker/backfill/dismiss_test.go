package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests check source.dismiss, and what a bad record does to windows that have been written.

// dismissing adds a list of dismissed records to a spec.
func dismissing(text, positions string) string {
	return strings.Replace(text, "format: json", "format: json, dismiss: ["+positions+"]", 1)
}

func TestDismiss(t *testing.T) {
	text := fmt.Sprintf(world.WarnedDays, ", time: at", ", idle: off, updates: {revise: 90d}")
	// Each of three days has a good record, a bad one and another good one. The bad ones are at the offsets 1, 4 and 7.
	withBadRecords := func(t *testing.T) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		halfGood := dated(world.OnApril(3, 6), "1") + "\n" + dated(world.OnApril(3, 6), `"one"`)
		for i, bad := range []string{`{"at":`, dated(world.OnApril(2, 6), `"one"`), halfGood} {
			at := world.OnApril(1+i, 6)
			w.PutTexts("t1", 0, at, dated(at, "1"), bad, dated(at, "1"))
		}
		return w
	}
	all := dismissing(text, "t1/0/7, t1/0/1, t1/0/4")

	t.Run("only the listed records", world.Virtually(func(t *testing.T) {
		w := withBadRecords(t)
		log := program.MustRun(w, dismissing(text, "t1/0/7, t1/0/1, t1/1/4, t2/0/4"))
		w.WantWarnings("out", "1: 2", "2: 2 bad-records", "3: 2")
		w.WantLog(log, "1 row from topic t1", "t1/0/4")
		if n := len(w.InOrder("p-dead-letter")); n != 1 {
			t.Errorf("got %d dead letters, want 1", n)
		}
	}))
	t.Run("on_error: fail passes them", world.Virtually(func(t *testing.T) {
		w := withBadRecords(t)
		strict := strings.Replace(all, "idle: off", "idle: off, on_error: fail", 1)
		program.MustRun(w, strict)
		if report, _, err := program.Backfill(w, strict, overwriting); err != nil || report.Bad != 0 {
			t.Errorf("got %+v and %v, want no bad records", report, err)
		}
		w.WantWarnings("out", "1: 2", "2: 2", "3: 2")
	}))
	t.Run("a replay", world.Virtually(func(t *testing.T) {
		minutes := world.Grouped("id", "1m", ", idle: off")
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":1}`, `{"id":`, `{"id":"a","x":1}`)
		program.MustRun(w, minutes, program.KeepOpen)
		program.MustRun(w, dismissing(minutes, "t1/0/1"))
		w.WantWarnings("out", "1 a: 2")
	}))
	t.Run("a stored warning does not say whose it is, and stays", world.Virtually(func(t *testing.T) {
		w := withBadRecords(t)
		program.MustRun(w, text, program.KeepOpen)
		program.MustRun(w, all)
		w.WantWarnings("out", "1: 2 bad-records", "2: 2 bad-records", "3: 2 bad-records")
	}))
	t.Run("a backfill clears the warning for good", world.Virtually(func(t *testing.T) {
		w := withBadRecords(t)
		program.MustRun(w, text)
		program.WantBackfill(w, text, overwriting, 0, 0)
		program.WantBackfill(w, all, overwriting, 3, 0)
		program.WantBackfill(w, all, overwriting, 0, 0)
		w.WantWarnings("out", "1: 2", "2: 2", "3: 2")
		w.WantWarnings("out-updates", "1: 2", "2: 2", "3: 2")

		w.PutTexts("t1", 0, world.OnApril(4, 0), dated(world.OnApril(1, 6), "1"))
		program.MustRun(w, all)
		w.WantWarnings("out-updates", "1: 3", "2: 2", "3: 2")
	}))
	t.Run("a later spec can read one", world.Virtually(func(t *testing.T) {
		w := withBadRecords(t)
		lenient := strings.Replace(all, "sum(x)", "sum(number(x))", 1)
		w.WantLog(program.MustRun(w, lenient), "dismissed-readable", "t1/0/4", "t1/0/7")
		w.WantLog(program.MustBackfill(w, lenient, overwriting), "dismissed-readable", "t1/0/4", "t1/0/7")
		w.WantWarnings("out", "1: 2", "2: 3", "3: 4")
	}))
	t.Run("a record from the future keeps its warning", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), dated(world.OnApril(1, 6), "1"), dated(time.Now().AddDate(9, 0, 0), "1"))
		w.WantLog(program.MustRun(w, all), "dismissed-readable")
		w.WantWarnings("out", "1: 1 future-records")
	}))
}

// The bad record comes after a reading that still waits when the span closes.
func TestDismissedRecordWaitsForSpans(t *testing.T) {
	for want, partition := range map[string]int{"": 0, "bad-records": 1} {
		t.Run(fmt.Sprint("listed in partition ", partition), world.Virtually(func(t *testing.T) {
			w := world.NewSpanWorld(t, time.Minute)
			w.PutTexts("bench", 0, w.At(300), `{"x": 1}`)
			position := fmt.Sprintf("bench/%d/%d", partition, len(w.InOrder("bench")))
			w.PutTexts("bench", 0, w.At(100), `{"x":`)
			w.Declare("near", 90, 110, 130)
			p := program.Launch(w.World, nil, testkit.Parsed(t, dismissing(fmt.Sprintf(world.SpansSpec, "1h"), position)))
			defer p.Stop()
			w.Await("the result", func() bool { return len(w.Sums()) == 1 })
			if got := strings.Join(records.WarningsOf(w.InOrder("out")[0]), ","); got != want {
				t.Errorf("got the warnings %q, want %q", got, want)
			}
		}))
	}
}

func TestLateBadRecordIsRevised(t *testing.T) {
	for name, source := range map[string]string{"by its field": ", time: at", "by its timestamp": ""} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			text := fmt.Sprintf(world.WarnedDays, source, ", idle: off, updates: {revise: 90d}")
			w := world.New(t, 1, map[string]int32{"t1": 1})
			for _, at := range []time.Time{world.OnApril(1, 6), world.OnApril(2, 6), world.OnApril(3, 6)} {
				w.PutTexts("t1", 0, at, dated(at, "1"))
			}
			program.MustRun(w, text)
			w.PutTexts("t1", 0, world.OnApril(2, 7), dated(world.OnApril(2, 7), `"one"`))
			program.MustRun(w, text)
			w.WantWarnings("out-updates", "1: 1", "2: 1 bad-records", "3: 1")
		}))
	}
}

// Late records put b ahead of a, but nothing says that the bad one among them is not a's.
func TestKeptResultGetsTheWarning(t *testing.T) {
	for name, more := range map[string]string{"top": ", top: {by: v, n: 1, rank: place}", "having": ", having: v > 2"} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			text := world.Grouped("id", "1h", more)
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":3}`, `{"id":"b","x":1}`)
			program.MustRun(w, text)
			w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":`, `{"id":"a","x":-1}`, `{"id":"b","x":9}`)
			program.WantBackfill(w, text, withdrawing, 1, 0)
			w.WantWarnings("out", "1 a: 1 bad-records", "1 b: 2 bad-records")
			wantSum(w, "out", 13)

			// The added warning does not show that the bad record is older than the result.
			program.WantBackfill(w, text, withdrawing, 0, 0, completeFrom(world.OnApril(1, 0)))
			if n := len(w.InOrder("out")); n != 3 {
				t.Errorf("the sink has %d records after a repeated backfill, want 3", n)
			}
			w.WantLog(program.WantBackfill(w, daysOfOut, overwriting, 0, 0), "leftover results")

			program.WantBackfill(w, dismissing(text, "t1/0/2"), withdrawing, 1, 1)
			wantStanding(w, "out", "b 0-1")
			if got := records.WarningsOf(standing(w, "out")["b 0-1"]); got != nil {
				t.Errorf("the winner has the warnings %v", got)
			}
			program.MustBackfill(w, daysOfOut, overwriting)
			wantSum(w, "days", 10)
		}))
	}
}
