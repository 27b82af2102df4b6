package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kadm"
)

// In the tests of this file, a backfill, a new rollup or a reset meets results that were computed from another source,
// or with another spec, although no log is truncated. It is 1 June.

// mustBackfill runs a backfill that has to succeed, and returns its log.
func (w *world) mustBackfill(text string, request BackfillRequest, flags ...func(*Config)) string {
	w.t.Helper()
	_, log, err := w.backfill(text, request, flags...)
	if err != nil {
		w.t.Fatalf("%v\n%s", err, log)
	}
	return log
}

// wantNoLog checks that a log does not have a phrase.
func (w *world) wantNoLog(log, phrase string) {
	w.t.Helper()
	if strings.Contains(log, phrase) {
		w.t.Errorf("the log says %q:\n%s", phrase, log)
	}
}

// The copy begins in the middle of the second window, at offset 0.
func TestBackfillKeepsResultsFromBeforeAMirror(t *testing.T) {
	for window, size := range map[string]time.Duration{"1d": day, "1m": time.Minute} {
		t.Run(window, virtually(func(t *testing.T) {
			text := strings.NewReplacer("1mo", window, "90d", "1d").Replace(countedMonths)
			start := april.Add(-6 * time.Hour)
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putEvery("t1", start, size/6, 18)
			w.mustRun(text)
			w.makeAnew("t1")
			w.putEvery("t1", start.Add(size*3/2), size/6, 9)
			w.putOne("t1", start.Add(size*5/2))

			log := w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
			w.wantCounts("out", 6, 6, 7)
			w.wantCounts("out-updates", 6, 6, 7)
			w.wantLog(log, "t1", "recreated or mirrored", "--complete-from earliest")
			w.wantNoLog(log, "remove them")

			_, _, err := w.backfill(text, BackfillRequest{Mode: BackfillOverwrite, To: start.Add(2 * size)})
			if err == nil || !strings.Contains(err.Error(), "recreated or mirrored") {
				t.Errorf("a backfill of the cut windows alone: %v", err)
			}
		}))
	}
}

// Only the sink of days shows that the source once had the first half of April.
func TestBackfillLeavesOutTheMonthOfARecreatedTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 15)
		if _, err := w.runPlain(daysAndMonths, false); err != nil {
			t.Fatal(err)
		}
		w.makeAnew("t1")
		w.putEvery("t1", april.Add(15*day), day, 15+31)
		w.mustRun(daysAndMonths, resumeFromSink)

		w.wantLog(w.mustBackfill(daysAndMonths, BackfillRequest{Mode: BackfillOnlyMissing}), "recreated or mirrored")
		w.wantCounts("out-1mo", 31)

		log := w.mustBackfill(daysAndMonths, BackfillRequest{Mode: BackfillOnlyMissing}, completeFrom(time.Time{}))
		w.wantNoLog(log, "recreated or mirrored")
		w.wantCounts("out-1mo", 15, 31)
	})
}

func TestNewRollupSkipsTheMonthOfARecreatedTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		days := strings.Replace(daysAndMonths, "rollups: 1mo,", "", 1)
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 15)
		w.mustRun(days)
		w.makeAnew("t1")
		w.putEvery("t1", april.Add(15*day), day, 5)
		w.mustRun(days, resumeFromSink)
		w.putEvery("t1", april.Add(20*day), day, 10+31)
		w.wantLog(w.mustRun(daysAndMonths), "2026-05-01")
		w.wantCounts("out-1mo", 31)
	})
}

// Every third record of the new topic is dated 1970, which must not pass for the beginning of the old one.
func TestUnsetClocksDoNotHideARecreatedTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 30+31)
		w.mustRun(daysAndMonths)
		w.makeAnew("t1")
		for days := 15; days < 30+31; days += 2 {
			w.putEvery("t1", april.AddDate(0, 0, days), day, 2)
			w.putOne("t1", time.Unix(int64(days), 0))
		}
		w.mustBackfill(daysAndMonths, BackfillRequest{Mode: BackfillOverwrite, From: april.Truncate(day)})
		w.wantCounts("out-1mo", 30, 31)
	})
}

const mayBeRecreated = "cannot tell whether the source was recreated"

func asWorker(c *Config) { c.Options = append(c.Options, asUser("worker")) }

// The sink of another window size is only read as evidence, so it must not hold up the backfill of the days.
func TestBackfillWarnsOfADeniedSinkOfAnotherSize(t *testing.T) {
	for _, operation := range []kadm.ACLOperation{kadm.OpRead, kadm.OpAll} {
		t.Run(operation.String(), virtually(func(t *testing.T) {
			w := newACLWorld(t, 1, map[string]int32{"t1": 1})
			w.putEvery("t1", april, day, 3)
			w.mustRun(daysAndMonths, asWorker)
			w.putOne("t1", april.Add(2*day))
			w.deny("out-1mo", operation)

			_, log, err := w.backfill(daysAndMonths, BackfillRequest{Mode: BackfillOverwrite}, asWorker)
			if err == nil || !strings.Contains(err.Error(), "permission") {
				t.Errorf("the backfill of the months returns %v", err)
			}
			w.wantLog(log, mayBeRecreated, "out-1mo")
			w.wantCounts("out-1d", 1, 1, 2)

			// The sinks prove nothing about a truncated log, so they are not read.
			w.deleteBefore("t1", 1)
			_, log, _ = w.backfill(daysAndMonths, BackfillRequest{Mode: BackfillOverwrite}, asWorker)
			w.wantNoLog(log, mayBeRecreated)
		}))
	}
}

// Only the sink of days shows that the topic has lost the first half of April, so the months cannot do without it.
func TestBackfillNeedsTheSinksOfShorterWindows(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newACLWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 30+31)
		w.mustRun(daysAndMonths, asWorker)
		w.makeAnew("t1")
		w.putEvery("t1", april.Add(15*day), day, 15+31)
		w.putOne("t1", april.Add(60*day))
		w.deny("out-1d", kadm.OpAll)

		_, _, err := w.backfill(daysAndMonths, BackfillRequest{Mode: BackfillOverwrite}, asWorker)
		w.wantLog(fmt.Sprint(err), mayBeRecreated, "out-1d", "Describe and Read")
		w.wantCounts("out-1mo", 30, 31)

		// aggrun believes the user, so now only the backfill of the days fails.
		_, _, err = w.backfill(daysAndMonths, BackfillRequest{Mode: BackfillOverwrite}, asWorker, completeFrom(time.Time{}))
		w.wantNoLog(fmt.Sprint(err), mayBeRecreated)
		w.wantCounts("out-1mo", 15, 32)
	})
}

// A result of the same spec with more records shows that the source has lost some, whichever topic it is in.
func TestBackfillKeepsAndNamesWhatTheSameSpecHasCounted(t *testing.T) {
	text := strings.Replace(countedMonths, "1mo", "1d", 1)
	for name, countAgain := range map[string]func(*world){
		"revision": func(w *world) {
			w.putOne("t1", april)
			w.mustRun(text)
		},
		"backfill": func(w *world) { w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite}) },
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
			w.putEvery("t1", april, day/100, 2)
			w.putEvery("t2", april, day/100, 10)
			w.mustRun(text)
			countAgain(w)
			versions := len(w.inOrder("out-updates"))
			w.deleteTopic("t2")

			log := w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
			w.wantLog(log, "of the same spec has counted more records", "from=2026-04-01T00:00:00Z")
			w.wantCounts("out", 12)
			if got := len(w.inOrder("out-updates")); got != versions {
				t.Errorf("the updates topic has %d records, and had %d", got, versions)
			}
		}))
	}
}

func TestNewRollupWarnsOfASinkThatItMayNotRead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newACLWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 3)
		w.mustRun(strings.Replace(daysAndMonths, "rollups: 1mo,", "", 1), asWorker)
		w.deny("out-1d", kadm.OpRead)
		w.wantLog(w.mustRun(daysAndMonths, asWorker), mayBeRecreated, "out-1d")
		w.wantCounts("out-1mo", 3)
	})
}

// The first result in the sink is of another shard, so it says nothing about the log that begins later.
func TestPartitionThatBeginsLaterIsNotTakenForRecreated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		both := strings.Replace(daysAndMonths, "window:", "shard: partition, group_by: [$topic, $partition, id], window:", 1)
		days := strings.Replace(both, "rollups: 1mo,", "", 1)
		w := newWorld(t, 1, map[string]int32{"t1": 2})
		w.putEvery("t1", april, day, 3)
		w.putTexts("t1", 1, april.Add(2*day), `{"id":"b","x":1}`)
		w.mustRun(days)
		w.mustRun(both)
		w.wantCounts("out-1mo", 3, 1)

		w.putTexts("t1", 1, april.Add(2*day), `{"id":"c","x":1}`)
		w.mustBackfill(both, BackfillRequest{Mode: BackfillOnlyMissing})
		w.wantCounts("out-1d", 1, 1, 1, 1, 1)
		w.wantCounts("out-1mo", 3, 1, 1)
	})
}

// History is imported behind newer records, so the first backfill writes results from before the head of the log.
func TestBackfilledHistoryIsNoSignOfARecreatedTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april.Add(40*day), time.Hour, 100)
		w.mustRun(daysAndMonths)
		w.putEvery("t1", april, day, 30)
		w.mustBackfill(daysAndMonths, BackfillRequest{Mode: BackfillOnlyMissing, To: april.Add(10 * day)})
		w.wantNoLog(w.mustBackfill(daysAndMonths, BackfillRequest{Mode: BackfillOnlyMissing}), "recreated")
		w.wantCounts("out-1mo", 30, 100)
	})
}

// The three hours have their results, in another form. Only the window of an earlier, late record is really missing.
func TestOnlyMissingCountsNoRecordTwice(t *testing.T) {
	for name, c := range map[string]struct{ before, after string }{
		"other groups":    {"group_by: id", "group_by: site"},
		"shorter windows": {"window: 1h", "window: 10m"},
		"longer windows":  {"window: 1h", "window: 90m"},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			text := strings.Replace(revisedHours, c.before, c.after, 1)
			w.putOne("t1", start.Add(-day))
			w.loseOffsets()

			log := w.mustBackfill(text, BackfillRequest{Mode: BackfillOnlyMissing})
			w.wantCounts("hours", 1, 11, 11, 11)
			w.wantCounts("hours-updates", 1, 11, 11, 11)
			w.wantLog(log, "twice", "--overwrite")
		}))
	}
	t.Run("a range within an earlier window", virtually(func(t *testing.T) {
		w, start := threeHours(t)
		text := strings.Replace(revisedHours, "window: 1h", "window: 10m", 1)
		w.mustBackfill(text, BackfillRequest{Mode: BackfillOnlyMissing, From: start.Add(39 * time.Minute), To: start.Add(51 * time.Minute)})
		w.wantCounts("hours", 11, 11, 11)
	}))
	t.Run("one topic has gone and another has come", virtually(func(t *testing.T) {
		text := strings.Replace(revisedHours, "group_by: id", "group_by: $topic", 1)
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putEvery("t1", april, 0, 1)
		w.putEvery("t2", april, 0, 2)
		w.mustRun(text)
		w.deleteTopic("t2")
		w.create("t3", nil)
		w.putEvery("t3", april, 0, 3)
		w.mustBackfill(text, BackfillRequest{Mode: BackfillOnlyMissing})
		w.wantCounts("hours", 1, 2, 3)
	}))
	t.Run("a group that is really missing", virtually(func(t *testing.T) {
		w, start := threeHours(t)
		w.putTexts("t1", 0, start, `{"id":"b","x":1}`)
		w.wantNoLog(w.mustBackfill(revisedHours, BackfillRequest{Mode: BackfillOnlyMissing}), "twice")
		w.wantCounts("hours", 11, 1, 11, 11)
	}))
}

func TestBackfillCountsALoweredRevision(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, start := threeHours(t)
		w.create("t3", nil)
		w.putEvery("t3", start, 0, 100)
		w.mustRun(revisedHours)
		w.wantCounts("hours-updates", 111, 11, 11)
		w.deleteTopic("t3")

		text := strings.Replace(revisedHours, "operations: sum", "operations: [sum, max]", 1)
		w.wantLog(w.mustBackfill(text, overwriting), "found fewer records for 1 window")
		report, _, err := w.backfill(text, BackfillRequest{Mode: BackfillOverwrite}, completeFrom(start))
		if err != nil || report.Fewer != 1 {
			t.Errorf("%v, %+v; want one result with fewer records", err, report)
		}
	})
}

func TestShortScanKeepsTheResultOfAFullOne(t *testing.T) {
	for _, function := range []string{"sum", "increase"} {
		t.Run(function, virtually(func(t *testing.T) {
			text := `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, aggregates: {v: "` + function + `(x)"}, sink: out}}`
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putTexts("t1", 0, april, `{"x":1}`)
			w.putTexts("t1", 0, april.Add(time.Hour), `{"x":2}`)
			w.putTexts("t1", 0, april.Add(3*day), `{"x":100}`)
			w.mustRun(text)
			w.putTexts("t1", 0, april.Add(2*time.Hour), `{"x":50}`)
			w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
			w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite, To: april.Add(day), Lateness: time.Hour})
			w.wantCounts("out", 3, 1)
		}))
	}
}

// Ten of the eleven records in each hour are from t2, while t1 reaches back to the first result.
func TestResetWarnsOfATopicThatASharedSinkHasLost(t *testing.T) {
	onlyFirst := strings.Replace(revisedHours, `"t*"`, "t1", 1)
	for name, c := range map[string]struct {
		text   string
		mishap func(*world)
		warns  bool
	}{
		"intact":    {revisedHours, func(*world) {}, false},
		"joined":    {revisedHours, func(w *world) { w.create("t3", nil) }, false},
		"recreated": {revisedHours, func(w *world) { w.makeAnew("t2") }, true},
		"deleted":   {revisedHours, func(w *world) { w.deleteTopic("t2") }, true},
		"left":      {onlyFirst, func(*world) {}, true},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w, start := threeHours(t)
			c.mishap(w)
			for _, when := range []string{"at once", "after another run"} {
				warnings := w.resetWarnings(c.text)
				warns := slices.ContainsFunc(warnings, func(s string) bool { return strings.Contains(s, "results in hours ") })
				if warns != c.warns {
					t.Errorf("%s: got the warnings %q, want one: %t", when, warnings, c.warns)
				}
				w.putOne("t1", start.Add(3*time.Hour))
				w.mustRun(c.text)
			}
		}))
	}
}

// resetWarnings returns what a reset says before it asks for confirmation. It deletes nothing.
func (w *world) resetWarnings(text string) (warnings []string) {
	w.t.Helper()
	cfg := w.config("")
	cfg.Registries = nil
	err := Reset(w.t.Context(), cfg, []*planner.Plan{testkit.Parsed(w.t, text)}, func(l *ResetList) error {
		warnings = l.Warnings()
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return warnings
}

// An emptied topic without retention joins the sink and stays quiet. That says nothing about the windows of two days later.
func TestQuietEmptiedTopicDoesNotBlockRepairs(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const hours = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1h, operations: sum, sink: "out-{size}"}}`
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putOne("t1", time.Now())
		w.mustRun(hours)
		w.create("t2", map[string]string{"retention.ms": "-1"})
		w.putOne("t2", april)
		w.purge("t2")
		w.mustRun(hours)
		from := time.Now().Truncate(day).Add(2 * day)
		time.Sleep(time.Until(from.Add(3 * time.Hour)))
		w.putEvery("t1", from, time.Hour, 3)
		w.mustRun(hours)

		w.putOne("t1", from)
		w.mustBackfill(hours, BackfillRequest{Mode: BackfillOverwrite, From: from})
		w.wantCounts("out-1h", 1, 2, 1, 1)
		w.mustRun(strings.Replace(hours, "window:", "rollups: 1d, window:", 1))
		w.wantCounts("out-1d", 4)
	})
}
