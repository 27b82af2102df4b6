package backfill_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/reset"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kadm"
)

// In the tests of this file, a backfill, a new rollup or a reset meets results that were computed from another source,
// or with another spec, although no log is truncated. It is 1 June.

// The copy begins in the middle of the second window, at offset 0.
func TestBackfillKeepsResultsFromBeforeAMirror(t *testing.T) {
	for window, size := range map[string]time.Duration{"1d": world.Day, "1m": time.Minute} {
		t.Run(window, world.Virtually(func(t *testing.T) {
			text := strings.NewReplacer("1mo", window, "90d", "1d").Replace(countedMonths)
			start := world.April.Add(-6 * time.Hour)
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutEvery("t1", start, size/6, 18)
			program.MustRun(w, text)
			w.MakeAnew("t1")
			w.PutEvery("t1", start.Add(size*3/2), size/6, 9)
			w.PutOne("t1", start.Add(size*5/2))

			log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
			w.WantCounts("out", 6, 6, 7)
			w.WantCounts("out-updates", 6, 6, 7)
			w.WantLog(log, "t1", "recreated or mirrored", "--complete-from earliest")
			w.WantNoLog(log, "remove them")

			_, _, err := program.Backfill(w, text, backfill.Request{Mode: backfill.Overwrite, To: start.Add(2 * size)})
			if err == nil || !strings.Contains(err.Error(), "recreated or mirrored") {
				t.Errorf("a backfill of the cut windows alone: %v", err)
			}
		}))
	}
}

// Only the sink of days shows that the source once had the first half of April.
func TestBackfillLeavesOutTheMonthOfARecreatedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 15)
		if _, err := program.RunPlain(w, daysAndMonths, false); err != nil {
			t.Fatal(err)
		}
		w.MakeAnew("t1")
		w.PutEvery("t1", world.April.Add(15*world.Day), world.Day, 15+31)
		program.MustRun(w, daysAndMonths, resumeFromSink)

		w.WantLog(program.MustBackfill(w, daysAndMonths, backfill.Request{Mode: backfill.OnlyMissing}), "recreated or mirrored")
		w.WantCounts("out-1mo", 31)

		log := program.MustBackfill(w, daysAndMonths, backfill.Request{Mode: backfill.OnlyMissing}, completeFrom(time.Time{}))
		w.WantNoLog(log, "recreated or mirrored")
		w.WantCounts("out-1mo", 15, 31)
	})
}

func TestNewRollupSkipsTheMonthOfARecreatedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		days := strings.Replace(daysAndMonths, "rollups: 1mo,", "", 1)
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 15)
		program.MustRun(w, days)
		w.MakeAnew("t1")
		w.PutEvery("t1", world.April.Add(15*world.Day), world.Day, 5)
		program.MustRun(w, days, resumeFromSink)
		w.PutEvery("t1", world.April.Add(20*world.Day), world.Day, 10+31)
		w.WantLog(program.MustRun(w, daysAndMonths), "2026-05-01")
		w.WantCounts("out-1mo", 31)
	})
}

// Every third record of the new topic is dated 1970, which must not pass for the beginning of the old one.
func TestUnsetClocksDoNotHideARecreatedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 30+31)
		program.MustRun(w, daysAndMonths)
		w.MakeAnew("t1")
		for days := 15; days < 30+31; days += 2 {
			w.PutEvery("t1", world.April.AddDate(0, 0, days), world.Day, 2)
			w.PutOne("t1", time.Unix(int64(days), 0))
		}
		program.MustBackfill(w, daysAndMonths, backfill.Request{Mode: backfill.Overwrite, From: world.April.Truncate(world.Day)})
		w.WantCounts("out-1mo", 30, 31)
	})
}

const mayBeRecreated = "cannot tell whether the source was recreated"

// The sink of another window size is only read as evidence, so it must not hold up the backfill of the days.
func TestBackfillWarnsOfADeniedSinkOfAnotherSize(t *testing.T) {
	for _, operation := range []kadm.ACLOperation{kadm.OpRead, kadm.OpAll} {
		t.Run(operation.String(), world.Virtually(func(t *testing.T) {
			w := world.NewWithACLs(t, 1, map[string]int32{"t1": 1})
			w.PutEvery("t1", world.April, world.Day, 3)
			program.MustRun(w, daysAndMonths, program.AsWorker)
			w.PutOne("t1", world.April.Add(2*world.Day))
			w.Deny("out-1mo", operation)

			_, log, err := program.Backfill(w, daysAndMonths, backfill.Request{Mode: backfill.Overwrite}, program.AsWorker)
			if err == nil || !strings.Contains(err.Error(), "permission") {
				t.Errorf("the backfill of the months returns %v", err)
			}
			w.WantLog(log, mayBeRecreated, "out-1mo")
			w.WantCounts("out-1d", 1, 1, 2)

			// The sinks prove nothing about a truncated log, so they are not read.
			w.DeleteBefore("t1", 1)
			_, log, _ = program.Backfill(w, daysAndMonths, backfill.Request{Mode: backfill.Overwrite}, program.AsWorker)
			w.WantNoLog(log, mayBeRecreated)
		}))
	}
}

// Only the sink of days shows that the topic has lost the first half of April, so the months cannot do without it.
func TestBackfillNeedsTheSinksOfShorterWindows(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewWithACLs(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 30+31)
		program.MustRun(w, daysAndMonths, program.AsWorker)
		w.MakeAnew("t1")
		w.PutEvery("t1", world.April.Add(15*world.Day), world.Day, 15+31)
		w.PutOne("t1", world.April.Add(60*world.Day))
		w.Deny("out-1d", kadm.OpAll)

		_, _, err := program.Backfill(w, daysAndMonths, backfill.Request{Mode: backfill.Overwrite}, program.AsWorker)
		w.WantLog(fmt.Sprint(err), mayBeRecreated, "out-1d", "Describe and Read")
		w.WantCounts("out-1mo", 30, 31)

		// aggrun believes the user, so now only the backfill of the days fails.
		_, _, err = program.Backfill(w, daysAndMonths, backfill.Request{Mode: backfill.Overwrite}, program.AsWorker, completeFrom(time.Time{}))
		w.WantNoLog(fmt.Sprint(err), mayBeRecreated)
		w.WantCounts("out-1mo", 15, 32)
	})
}

// A result of the same spec with more records shows that the source has lost some, whichever topic it is in.
func TestBackfillKeepsAndNamesWhatTheSameSpecHasCounted(t *testing.T) {
	text := strings.Replace(countedMonths, "1mo", "1d", 1)
	for name, countAgain := range map[string]func(*world.World){
		"revision": func(w *world.World) {
			w.PutOne("t1", world.April)
			program.MustRun(w, text)
		},
		"backfill": func(w *world.World) { // Only a result that it replaces says which spec has counted it.
			program.MustBackfill(w, strings.Replace(text, "operations: sum", "operations: max", 1), overwriting)
			program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
		},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
			w.PutEvery("t1", world.April, world.Day/100, 2)
			w.PutEvery("t2", world.April, world.Day/100, 10)
			program.MustRun(w, text)
			countAgain(w)
			versions := len(w.InOrder("out-updates"))
			deleteTopic(w, "t2")

			log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
			w.WantLog(log, "of the same spec has counted more records", "from=2026-04-01T00:00:00Z")
			w.WantCounts("out", 12)
			if got := len(w.InOrder("out-updates")); got != versions {
				t.Errorf("the updates topic has %d records, and had %d", got, versions)
			}
		}))
	}
}

func TestNewRollupWarnsOfASinkThatItMayNotRead(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewWithACLs(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 3)
		program.MustRun(w, strings.Replace(daysAndMonths, "rollups: 1mo,", "", 1), program.AsWorker)
		w.Deny("out-1d", kadm.OpRead)
		w.WantLog(program.MustRun(w, daysAndMonths, program.AsWorker), mayBeRecreated, "out-1d")
		w.WantCounts("out-1mo", 3)
	})
}

// The first result in the sink is of another shard, so it says nothing about the log that begins later.
func TestPartitionThatBeginsLaterIsNotTakenForRecreated(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		both := strings.Replace(daysAndMonths, "window:", "shard: partition, group_by: [$topic, $partition, id], window:", 1)
		days := strings.Replace(both, "rollups: 1mo,", "", 1)
		w := world.New(t, 1, map[string]int32{"t1": 2})
		w.PutEvery("t1", world.April, world.Day, 3)
		w.PutTexts("t1", 1, world.April.Add(2*world.Day), `{"id":"b","x":1}`)
		program.MustRun(w, days)
		program.MustRun(w, both)
		w.WantCounts("out-1mo", 3, 1)

		w.PutTexts("t1", 1, world.April.Add(2*world.Day), `{"id":"c","x":1}`)
		program.MustBackfill(w, both, backfill.Request{Mode: backfill.OnlyMissing})
		w.WantCounts("out-1d", 1, 1, 1, 1, 1)
		w.WantCounts("out-1mo", 3, 1, 1)
	})
}

// History is imported behind newer records, so the first backfill writes results from before the head of the log.
func TestBackfilledHistoryIsNoSignOfARecreatedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April.Add(40*world.Day), time.Hour, 100)
		program.MustRun(w, daysAndMonths)
		w.KeepForEver("out-1d", "out-1mo")
		w.PutEvery("t1", world.April, world.Day, 30)
		program.MustBackfill(w, daysAndMonths, backfill.Request{Mode: backfill.OnlyMissing, To: world.April.Add(10 * world.Day)})
		w.WantNoLog(program.MustBackfill(w, daysAndMonths, backfill.Request{Mode: backfill.OnlyMissing}), "recreated")
		w.WantCounts("out-1mo", 30, 100)
	})
}

// The three hours have their results, in another form. Only the window of an earlier, late record is really missing.
func TestOnlyMissingCountsNoRecordTwice(t *testing.T) {
	for name, c := range map[string]struct{ before, after string }{
		"other groups":    {"group_by: id", "group_by: site"},
		"shorter windows": {"window: 1h", "window: 10m"},
		"longer windows":  {"window: 1h", "window: 90m"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := strings.Replace(revisedHours, c.before, c.after, 1)
			w.PutOne("t1", start.Add(-world.Day))
			loseOffsets(w)

			log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.OnlyMissing})
			w.WantCounts("hours", 1, 11, 11, 11)
			w.WantCounts("hours-updates", 1, 11, 11, 11)
			w.WantLog(log, "twice", "--overwrite")
		}))
	}
	t.Run("a range within an earlier window", world.Virtually(func(t *testing.T) {
		w, start := threeHours(t)
		text := strings.Replace(revisedHours, "window: 1h", "window: 10m", 1)
		program.MustBackfill(w, text, backfill.Request{Mode: backfill.OnlyMissing, From: start.Add(39 * time.Minute), To: start.Add(51 * time.Minute)})
		w.WantCounts("hours", 11, 11, 11)
	}))
	t.Run("one topic has gone and another has come", world.Virtually(func(t *testing.T) {
		text := strings.Replace(revisedHours, "group_by: id", "group_by: $topic", 1)
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutEvery("t1", world.April, 0, 1)
		w.PutEvery("t2", world.April, 0, 2)
		program.MustRun(w, text)
		deleteTopic(w, "t2")
		w.Create("t3", nil)
		w.PutEvery("t3", world.April, 0, 3)
		program.MustBackfill(w, text, backfill.Request{Mode: backfill.OnlyMissing})
		w.WantCounts("hours", 1, 2, 3)
	}))
	t.Run("a group that is really missing", world.Virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.PutTexts("t1", 0, start, `{"id":"b","x":1}`)
		w.WantNoLog(program.MustBackfill(w, revisedHours, backfill.Request{Mode: backfill.OnlyMissing}), "twice")
		w.WantCounts("hours", 11, 1, 11, 11)
	}))
}

func TestBackfillCountsALoweredRevision(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.Create("t3", nil)
		w.PutEvery("t3", start, 0, 100)
		program.MustRun(w, revisedHours)
		w.WantCounts("hours-updates", 111, 11, 11)
		deleteTopic(w, "t3")

		text := strings.Replace(revisedHours, "operations: sum", "operations: [sum, max]", 1)
		w.WantLog(program.MustBackfill(w, text, overwriting), "found fewer records for 1 window")
		report, _, err := program.Backfill(w, text, backfill.Request{Mode: backfill.Overwrite}, completeFrom(start))
		if err != nil || report.Fewer != 1 {
			t.Errorf("%v, %+v; want one result with fewer records", err, report)
		}
	})
}

func TestShortScanKeepsTheResultOfAFullOne(t *testing.T) {
	for _, function := range []string{"sum", "increase"} {
		t.Run(function, world.Virtually(func(t *testing.T) {
			text := `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, aggregates: {v: "` + function + `(x)"}, sink: out}}`
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutTexts("t1", 0, world.April, `{"x":1}`)
			w.PutTexts("t1", 0, world.April.Add(time.Hour), `{"x":2}`)
			w.PutTexts("t1", 0, world.April.Add(3*world.Day), `{"x":100}`)
			program.MustRun(w, text)
			w.PutTexts("t1", 0, world.April.Add(2*time.Hour), `{"x":50}`)
			program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
			program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite, To: world.April.Add(world.Day), Lateness: time.Hour})
			w.WantCounts("out", 3, 1)
		}))
	}
}

// Ten of the eleven records in each hour are from t2, while t1 reaches back to the first result.
func TestResetWarnsOfATopicThatASharedSinkHasLost(t *testing.T) {
	onlyFirst := strings.Replace(revisedHours, `"t*"`, "t1", 1)
	for name, c := range map[string]struct {
		text   string
		mishap func(*world.World)
		warns  bool
	}{
		"intact":    {revisedHours, func(*world.World) {}, false},
		"joined":    {revisedHours, func(w *world.World) { w.Create("t3", nil) }, false},
		"recreated": {revisedHours, func(w *world.World) { w.MakeAnew("t2") }, true},
		"deleted":   {revisedHours, func(w *world.World) { deleteTopic(w, "t2") }, true},
		"left":      {onlyFirst, func(*world.World) {}, true},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w, start := threeHours(t)
			c.mishap(w)
			for _, when := range []string{"at once", "after another run"} {
				warnings := resetWarnings(w, c.text)
				warns := slices.ContainsFunc(warnings, func(s string) bool { return strings.Contains(s, "results in hours ") })
				if warns != c.warns {
					t.Errorf("%s: got the warnings %q, want one: %t", when, warnings, c.warns)
				}
				w.PutOne("t1", start.Add(3*time.Hour))
				program.MustRun(w, c.text)
			}
		}))
	}
}

// resetWarnings returns what a reset says before it asks for confirmation. It deletes nothing.
func resetWarnings(w *world.World, text string) (warnings []string) {
	w.T.Helper()
	cfg := program.Config(w, "")
	cfg.Registries = nil
	err := reset.Run(w.T.Context(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)}, func(l *reset.List) error {
		warnings = l.Warnings()
		return nil
	})
	if err != nil {
		w.T.Fatal(err)
	}
	return warnings
}

// An emptied topic without retention joins the sink and stays quiet. That says nothing about the windows of two days later.
func TestQuietEmptiedTopicDoesNotBlockRepairs(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const hours = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1h, operations: sum, sink: "out-{size}"}}`
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutOne("t1", time.Now())
		program.MustRun(w, hours)
		w.Create("t2", map[string]string{"retention.ms": "-1"})
		w.PutOne("t2", world.April)
		purge(w, "t2")
		program.MustRun(w, hours)
		from := time.Now().Truncate(world.Day).Add(2 * world.Day)
		time.Sleep(time.Until(from.Add(3 * time.Hour)))
		w.PutEvery("t1", from, time.Hour, 3)
		program.MustRun(w, hours)

		w.PutOne("t1", from)
		program.MustBackfill(w, hours, backfill.Request{Mode: backfill.Overwrite, From: from})
		w.WantCounts("out-1h", 1, 2, 1, 1)
		program.MustRun(w, strings.Replace(hours, "window:", "rollups: 1d, window:", 1))
		w.WantCounts("out-1d", 4)
	})
}
