package kafka

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of this file check which windows count as complete in a log that has lost records. It is 1 June.

const countedMonths = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1mo, operations: sum, sink: {topic: out, partitions: 1}, updates: {revise: 90d}}}`

const day = 24 * time.Hour

var april = time.Date(2026, 4, 1, 6, 0, 0, 0, time.UTC)

// aprilAndMay has two records a day. In the middle of April come some stragglers, which are dated in March.
func aprilAndMay(t *testing.T, stragglers int) *world {
	w := newWorld(t, 1, nil)
	w.create("t1", map[string]string{"retention.ms": "-1"})
	w.putEvery("t1", april, day/2, 30)
	w.putEvery("t1", april.Add(-2*day), time.Second, stragglers)
	w.putEvery("t1", april.Add(15*day), day/2, 30+62)
	return w
}

func TestStragglersDoNotProveAMonthComplete(t *testing.T) {
	const days = `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, %s operations: sum, sink: "out-{size}"}}`
	for _, stragglers := range []int{1, 5} {
		n := int64(stragglers)
		for name, try := range map[string]func(*world){
			"a first start": func(w *world) {
				w.deleteBefore("t1", 30)
				w.mustRun(countedMonths)
				w.wantCounts("out", 62)
			},
			"a first start with the time in a field": func(w *world) {
				w.deleteBefore("t1", 30)
				w.mustRun(strings.Replace(countedMonths, "format: json", "format: json, time: t", 1))
				w.wantCounts("out", 62)
			},
			"a start at the first of the month": func(w *world) {
				w.deleteBefore("t1", 30)
				w.mustRun(strings.Replace(countedMonths, "window:", `start: "2026-04-01T00:00:00Z", window:`, 1))
				w.wantCounts("out", 62)
			},
			"a revision": func(w *world) {
				w.mustRun(countedMonths)
				w.deleteBefore("t1", 30)
				w.putOne("t1", april.Add(20*day))
				w.wantLog(w.mustRun(countedMonths), "not revised", "retention")
				w.wantCounts("out-updates", n, 60, 62)
			},
			"a backfill": func(w *world) {
				w.mustRun(countedMonths)
				w.deleteBefore("t1", 30)
				_, log, err := w.backfill(countedMonths, BackfillRequest{From: april.Add(-6 * time.Hour), Mode: BackfillOverwrite})
				w.wantLog(fmt.Sprint(err, log), "<nil>", "left out")
				w.wantCounts("out", n, 60, 62)
			},
		} {
			t.Run(fmt.Sprint(name, " after ", stragglers), virtually(func(t *testing.T) { try(aprilAndMay(t, stragglers)) }))
		}
	}
	t.Run("a new rollup", virtually(func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day/2, 30)
		w.putOne("t1", april.Add(-2*day))
		w.putEvery("t1", april.Add(15*day), day/2, 20)
		w.mustRun(fmt.Sprintf(days, ""))
		w.deleteBefore("t1", 30)
		w.putEvery("t1", april.Add(25*day), day/2, 10+62)
		w.mustRun(fmt.Sprintf(days, "rollups: 1mo,"))
		w.wantCounts("out-1mo", 62)
	}))
}

// The median of the first records would lie weeks after the cut.
func TestSparseLogLosesOneDay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putEvery("t1", april, day, 40)
		w.deleteBefore("t1", 5)
		w.mustRun(strings.Replace(countedMonths, "1mo", "1d", 1))
		w.wantCounts("out", slices.Repeat([]int64{1}, 34)...)
	})
}

func TestRecordAheadOfTheClockSkipsNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putOne("t1", april)
		w.putOne("t1", april.AddDate(1, 0, 0))
		w.putEvery("t1", april.Add(day), day, 29+31)
		w.deleteBefore("t1", 1)
		w.mustRun(countedMonths)
		w.wantCounts("out", 31)
	})
}

// A batch of a hundred old records cannot be told from a log that pauses for two weeks.
func TestBackfillKeepsTheFirstResultOfATruncatedLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := aprilAndMay(t, 100)
		w.mustRun(countedMonths)
		w.deleteBefore("t1", 30)
		for _, from := range []time.Time{{}, april.Add(-6 * time.Hour)} {
			_, log, err := w.backfill(countedMonths, BackfillRequest{From: from, Mode: BackfillOverwrite})
			w.wantLog(fmt.Sprint(err, log), "<nil>", "fewer records", "--complete-from")
			w.wantCounts("out", 100, 60, 62)
			w.wantCounts("out-updates", 100, 60, 62)
		}
	})
}

// A where that leaves out more records lowers the counts on purpose.
func TestBackfillCountsResultsWithFewerRecords(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		days := strings.Replace(countedMonths, "1mo", "1d", 1)
		w.putEvery("t1", april, day/2, 10)
		w.mustRun(days)
		w.deleteBefore("t1", 1)
		mornings := strings.Replace(days, "format: json", `format: json, where: "t % 86400 < 43200"`, 1)
		request := BackfillRequest{From: april.Add(day + 18*time.Hour), Mode: BackfillOverwrite}
		_, log, err := w.backfill(mornings, request) // So few records cannot show that the log is complete.
		w.wantLog(fmt.Sprint(err, log), "<nil>", "fewer records for 3 windows", "--complete-from 2026-04-03T00:00:00Z")
		w.wantCounts("out", 2, 2, 2, 2, 2)

		report, _, err := w.backfill(mornings, request, completeFrom(request.From))
		if err != nil || report.Fewer != 3 {
			t.Errorf("%v, %+v; want 3 results with fewer records", err, report)
		}
		w.wantCounts("out", 2, 2, 1, 1, 1)
		_, _, err = w.backfill(mornings, BackfillRequest{Mode: BackfillOverwrite}, completeFrom(april.Add(18*time.Hour)))
		if err != nil {
			t.Error(err)
		}
		w.wantCounts("out", 2, 1, 1, 1, 1)
	})
}

// A consumer for each shard would cost a connection each, with its TLS handshake and its login.
func TestHeadsOfAllShardsAreReadTogether(t *testing.T) {
	const shards = 40
	const text = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1d, operations: sum, sink: {topic: "out-{topic}", partitions: 1}}}`
	backfill := func(request BackfillRequest) func(*world) {
		return func(w *world) {
			if _, _, err := w.backfill(text, request); err != nil {
				w.t.Fatal(err)
			}
		}
	}
	for name, try := range map[string]func(*world){
		"a first start": func(w *world) { w.mustRun(text) },
		"a start at a time": func(w *world) {
			w.mustRun(strings.Replace(text, "window:", `start: "2026-04-03T00:00:00Z", window:`, 1))
		},
		"a backfill of gaps":         backfill(BackfillRequest{From: april.Add(day + 18*time.Hour), Mode: BackfillOnlyMissing}),
		"a backfill that overwrites": backfill(BackfillRequest{Mode: BackfillOverwrite}),
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			for i := range shards {
				topic := fmt.Sprint("t", i)
				w.create(topic, map[string]string{"retention.ms": "-1"})
				w.putEvery(topic, april, day, 4)
				w.deleteBefore(topic, 1)
			}
			var connections atomic.Int64
			w.fake.ControlKey(int16(kmsg.ApiVersions), func(kmsg.Request) (kmsg.Response, error, bool) {
				connections.Add(1)
				return nil, nil, false
			})
			try(w)
			if n := connections.Load(); n == 0 || n >= shards {
				t.Errorf("%d connections for %d shards", n, shards)
			}
			w.wantCounts("out-t0", 1, 1)
		}))
	}
}

func completeFrom(t time.Time) func(*Config) { return func(c *Config) { c.CompleteFrom = &t } }

const daysAndMonths = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1d, rollups: 1mo, operations: sum, sink: "out-{size}"}}`

func TestResumeSkipsNoCompleteWindow(t *testing.T) {
	for name, c := range map[string]struct {
		text   string
		topics map[string]int32
		stamp  func(at time.Time) time.Time
	}{
		"an empty topic shares the sink": {daysAndMonths, map[string]int32{"t1": 1, "t2": 1}, func(at time.Time) time.Time { return at }},
		"the history was imported": {
			strings.Replace(daysAndMonths, "format: json", "format: json, time: t", 1), map[string]int32{"t1": 1}, func(time.Time) time.Time { return time.Now() },
		},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, c.topics)
			put := func(from, to int) {
				for i := from; i < to; i++ {
					at := april.Add(time.Duration(i) * day)
					w.putTexts("t1", 0, c.stamp(at), fmt.Sprintf(`{"x":1,"t":%d}`, at.Unix()))
				}
			}
			put(0, 8)
			if _, err := w.runPlain(c.text, false); err != nil {
				t.Fatal(err)
			}
			w.loseOffsets()
			put(8, 34)
			w.mustRun(c.text, resumeFromSink)
			w.wantCounts("out-1d", slices.Repeat([]int64{1}, 34)...)
			w.wantCounts("out-1mo", 30, 4)
		}))
	}
}

// The sink has days that the source has no record of, so the source is not the one that they were computed from.
func TestResumeOnARecreatedTopicSkipsItsMonth(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putEvery("t1", april, day, 10)
		if _, err := w.runPlain(daysAndMonths, false); err != nil {
			t.Fatal(err)
		}
		w.loseOffsets()
		w.makeAnew("t1")
		w.putEvery("t1", april.Add(5*day), day, 25+31)
		w.wantLog(w.mustRun(daysAndMonths, resumeFromSink), "skipped", "--complete-from earliest")
		w.wantCounts("out-1d", slices.Repeat([]int64{1}, 61)...)
		w.wantCounts("out-1mo", 31)
	})
}

// Beside a topic with all its records, a recreated one looks like a new or quiet one. So its month is written, but
// not silently.
func TestResumeWarnsOfATopicThatMayBeRecreated(t *testing.T) {
	for name, recreated := range map[string]bool{"recreated": true, "intact": false} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 2})
			w.putEvery("t1", april, day, 10)
			w.putEvery("t2", april, day, 10)
			if _, err := w.runPlain(daysAndMonths, false); err != nil {
				t.Fatal(err)
			}
			w.loseOffsets()
			if recreated {
				w.makeAnew("t2")
			}
			w.putEvery("t1", april.Add(10*day), day, 21)
			w.putEvery("t2", april.Add(10*day), day, 21)
			log := w.mustRun(daysAndMonths, resumeFromSink)
			if recreated {
				w.wantLog(log, "windows-partial", "may lack records of t2")
				w.wantCounts("out-1mo", 50, 2)
				return
			}
			w.wantCounts("out-1mo", 60, 2)
			if strings.Contains(log, "windows-partial") {
				t.Errorf("a warning about intact topics:\n%s", log)
			}
		}))
	}
}

// Nothing says how old the records of the empty topic were.
func TestUserSaysThatTheHistoryIsComplete(t *testing.T) {
	emptied := func(t *testing.T) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.create("t2", map[string]string{"retention.ms": "-1"})
		w.putTexts("t2", 0, time.Now(), `{"x":1}`)
		w.purge("t2")
		w.putEvery("t1", april, day, 61)
		return w
	}
	t.Run("run", virtually(func(t *testing.T) {
		w := emptied(t)
		w.mustRun(countedMonths, completeFrom(time.Time{}))
		w.wantCounts("out", 30, 31)
	}))
	t.Run("run from a later time", virtually(func(t *testing.T) {
		w := emptied(t)
		if log := w.mustRun(countedMonths, completeFrom(april.Add(20*day))); strings.Contains(log, "--complete-from") {
			t.Errorf("the log advises a flag that was given:\n%s", log)
		}
		w.wantCounts("out", 31)
	}))
	t.Run("backfill", virtually(func(t *testing.T) {
		w := emptied(t)
		w.wantLog(w.mustRun(countedMonths), "--complete-from", "t2")
		_, _, err := w.backfill(countedMonths, BackfillRequest{Mode: BackfillOnlyMissing})
		w.wantLog(fmt.Sprint(err), "--complete-from")
		if _, _, err = w.backfill(countedMonths, BackfillRequest{Mode: BackfillOnlyMissing}, completeFrom(april.Add(20*day))); err != nil {
			t.Error(err)
		}
		w.wantCounts("out", 31)
	}))
}
