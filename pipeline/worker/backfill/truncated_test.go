package backfill_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of this file check which windows count as complete in a log that has lost records. It is 1 June.

const countedMonths = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1mo, operations: sum, sink: {topic: out, partitions: 1}, updates: {revise: 90d}}}`

// aprilAndMay has two records a day. In the middle of April come some stragglers, which are dated in March.
func aprilAndMay(t *testing.T, stragglers int) *world.World {
	w := world.New(t, 1, nil)
	w.Create("t1", map[string]string{"retention.ms": "-1"})
	w.PutEvery("t1", world.April, world.Day/2, 30)
	w.PutEvery("t1", world.April.Add(-2*world.Day), time.Second, stragglers)
	w.PutEvery("t1", world.April.Add(15*world.Day), world.Day/2, 30+62)
	return w
}

func TestStragglersDoNotProveAMonthComplete(t *testing.T) {
	const days = `pipelines: {p: {source: {topics: t1, format: json}, window: 1d, %s operations: sum, sink: "out-{size}"}}`
	for _, stragglers := range []int{1, 5} {
		n := int64(stragglers)
		for name, try := range map[string]func(*world.World){
			"a first start": func(w *world.World) {
				w.DeleteBefore("t1", 30)
				program.MustRun(w, countedMonths)
				w.WantCounts("out", 62)
			},
			"a first start with the time in a field": func(w *world.World) {
				w.DeleteBefore("t1", 30)
				program.MustRun(w, strings.Replace(countedMonths, "format: json", "format: json, time: t", 1))
				w.WantCounts("out", 62)
			},
			"a start at the first of the month": func(w *world.World) {
				w.DeleteBefore("t1", 30)
				program.MustRun(w, strings.Replace(countedMonths, "window:", `start: "2026-04-01T00:00:00Z", window:`, 1))
				w.WantCounts("out", 62)
			},
			"a revision": func(w *world.World) {
				program.MustRun(w, countedMonths)
				w.DeleteBefore("t1", 30)
				w.PutOne("t1", world.April.Add(20*world.Day))
				w.WantLog(program.MustRun(w, countedMonths), "not revised", "retention")
				w.WantCounts("out-updates", n, 60, 62)
			},
			"a backfill": func(w *world.World) {
				program.MustRun(w, countedMonths)
				w.DeleteBefore("t1", 30)
				_, log, err := program.Backfill(w, countedMonths, backfill.Request{From: world.April.Add(-6 * time.Hour), Mode: backfill.Overwrite})
				w.WantLog(fmt.Sprint(err, log), "<nil>", "left out")
				w.WantCounts("out", n, 60, 62)
			},
		} {
			t.Run(fmt.Sprint(name, " after ", stragglers), world.Virtually(func(t *testing.T) { try(aprilAndMay(t, stragglers)) }))
		}
	}
	t.Run("a new rollup", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day/2, 30)
		w.PutOne("t1", world.April.Add(-2*world.Day))
		w.PutEvery("t1", world.April.Add(15*world.Day), world.Day/2, 20)
		program.MustRun(w, fmt.Sprintf(days, ""))
		w.DeleteBefore("t1", 30)
		w.PutEvery("t1", world.April.Add(25*world.Day), world.Day/2, 10+62)
		program.MustRun(w, fmt.Sprintf(days, "rollups: 1mo,"))
		w.WantCounts("out-1mo", 62)
	}))
}

// The median of the first records would lie weeks after the cut.
func TestSparseLogLosesOneDay(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutEvery("t1", world.April, world.Day, 40)
		w.DeleteBefore("t1", 5)
		program.MustRun(w, strings.Replace(countedMonths, "1mo", "1d", 1))
		w.WantCounts("out", slices.Repeat([]int64{1}, 34)...)
	})
}

func TestRecordAheadOfTheClockSkipsNothing(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutOne("t1", world.April)
		w.PutOne("t1", world.April.AddDate(1, 0, 0))
		w.PutEvery("t1", world.April.Add(world.Day), world.Day, 29+31)
		w.DeleteBefore("t1", 1)
		program.MustRun(w, countedMonths)
		w.WantCounts("out", 31)
	})
}

// A batch of a hundred old records cannot be told from a log that pauses for two weeks.
func TestBackfillKeepsTheFirstResultOfATruncatedLog(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := aprilAndMay(t, 100)
		program.MustRun(w, countedMonths)
		w.DeleteBefore("t1", 30)
		for _, from := range []time.Time{{}, world.April.Add(-6 * time.Hour)} {
			_, log, err := program.Backfill(w, countedMonths, backfill.Request{From: from, Mode: backfill.Overwrite})
			w.WantLog(fmt.Sprint(err, log), "<nil>", "fewer records", "--complete-from")
			w.WantCounts("out", 100, 60, 62)
			w.WantCounts("out-updates", 100, 60, 62)
		}
	})
}

// A where that leaves out more records lowers the counts on purpose.
func TestBackfillCountsResultsWithFewerRecords(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		days := strings.Replace(countedMonths, "1mo", "1d", 1)
		w.PutEvery("t1", world.April, world.Day/2, 10)
		program.MustRun(w, days)
		w.DeleteBefore("t1", 1)
		mornings := strings.Replace(days, "format: json", `format: json, where: "t % 86400 < 43200"`, 1)
		request := backfill.Request{From: world.April.Add(world.Day + 18*time.Hour), Mode: backfill.Overwrite}
		_, log, err := program.Backfill(w, mornings, request) // So few records cannot show that the log is complete.
		w.WantLog(fmt.Sprint(err, log), "<nil>", "fewer records for 3 windows", "--complete-from 2026-04-03T00:00:00Z")
		w.WantCounts("out", 2, 2, 2, 2, 2)

		report, _, err := program.Backfill(w, mornings, request, completeFrom(request.From))
		if err != nil || report.Fewer != 3 {
			t.Errorf("%v, %+v; want 3 results with fewer records", err, report)
		}
		w.WantCounts("out", 2, 2, 1, 1, 1)
		_, _, err = program.Backfill(w, mornings, backfill.Request{Mode: backfill.Overwrite}, completeFrom(world.April.Add(18*time.Hour)))
		if err != nil {
			t.Error(err)
		}
		w.WantCounts("out", 2, 1, 1, 1, 1)
	})
}

// A consumer for each shard would cost a connection each, with its TLS handshake and its login.
func TestHeadsOfAllShardsAreReadTogether(t *testing.T) {
	const shards = 40
	const text = `pipelines: {p: {source: {topics: "t*", format: json}, window: 1d, operations: sum, sink: {topic: "out-{topic}", partitions: 1}}}`
	fill := func(request backfill.Request) func(*world.World) {
		return func(w *world.World) {
			if _, _, err := program.Backfill(w, text, request); err != nil {
				w.T.Fatal(err)
			}
		}
	}
	for name, try := range map[string]func(*world.World){
		"a first start": func(w *world.World) { program.MustRun(w, text) },
		"a start at a time": func(w *world.World) {
			program.MustRun(w, strings.Replace(text, "window:", `start: "2026-04-03T00:00:00Z", window:`, 1))
		},
		"a backfill of gaps":         fill(backfill.Request{From: world.April.Add(world.Day + 18*time.Hour), Mode: backfill.OnlyMissing}),
		"a backfill that overwrites": fill(backfill.Request{Mode: backfill.Overwrite}),
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			for i := range shards {
				topic := fmt.Sprint("t", i)
				w.Create(topic, map[string]string{"retention.ms": "-1"})
				w.PutEvery(topic, world.April, world.Day, 4)
				w.DeleteBefore(topic, 1)
			}
			var connections atomic.Int64
			w.Fake.ControlKey(int16(kmsg.ApiVersions), func(kmsg.Request) (kmsg.Response, error, bool) {
				connections.Add(1)
				return nil, nil, false
			})
			try(w)
			if n := connections.Load(); n == 0 || n >= shards {
				t.Errorf("%d connections for %d shards", n, shards)
			}
			w.WantCounts("out-t0", 1, 1)
		}))
	}
}

func completeFrom(t time.Time) func(*kafka.Config) {
	return func(c *kafka.Config) { c.CompleteFrom = &t }
}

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
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, c.topics)
			put := func(from, to int) {
				for i := from; i < to; i++ {
					at := world.April.Add(time.Duration(i) * world.Day)
					w.PutTexts("t1", 0, c.stamp(at), fmt.Sprintf(`{"x":1,"t":%d}`, at.Unix()))
				}
			}
			put(0, 8)
			if _, err := program.RunPlain(w, c.text, false); err != nil {
				t.Fatal(err)
			}
			loseOffsets(w)
			put(8, 34)
			program.MustRun(w, c.text, resumeFromSink)
			w.WantCounts("out-1d", slices.Repeat([]int64{1}, 34)...)
			w.WantCounts("out-1mo", 30, 4)
		}))
	}
}

// The sink has days that the source has no record of, so the source is not the one that they were computed from.
func TestResumeOnARecreatedTopicSkipsItsMonth(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutEvery("t1", world.April, world.Day, 10)
		if _, err := program.RunPlain(w, daysAndMonths, false); err != nil {
			t.Fatal(err)
		}
		loseOffsets(w)
		w.MakeAnew("t1")
		w.PutEvery("t1", world.April.Add(5*world.Day), world.Day, 25+31)
		w.WantLog(program.MustRun(w, daysAndMonths, resumeFromSink), "skipped", "--complete-from earliest")
		w.WantCounts("out-1d", slices.Repeat([]int64{1}, 61)...)
		w.WantCounts("out-1mo", 31)
	})
}

// Beside a topic with all its records, a recreated one looks like a new or quiet one. So its month is written, but
// not silently.
func TestResumeWarnsOfATopicThatMayBeRecreated(t *testing.T) {
	for name, recreated := range map[string]bool{"recreated": true, "intact": false} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 2})
			w.PutEvery("t1", world.April, world.Day, 10)
			w.PutEvery("t2", world.April, world.Day, 10)
			if _, err := program.RunPlain(w, daysAndMonths, false); err != nil {
				t.Fatal(err)
			}
			loseOffsets(w)
			if recreated {
				w.MakeAnew("t2")
			}
			w.PutEvery("t1", world.April.Add(10*world.Day), world.Day, 21)
			w.PutEvery("t2", world.April.Add(10*world.Day), world.Day, 21)
			log := program.MustRun(w, daysAndMonths, resumeFromSink)
			if recreated {
				w.WantLog(log, "windows-partial", "may lack records of t2")
				w.WantCounts("out-1mo", 50, 2)
				return
			}
			w.WantCounts("out-1mo", 60, 2)
			if strings.Contains(log, "windows-partial") {
				t.Errorf("a warning about intact topics:\n%s", log)
			}
		}))
	}
}

// Nothing says how old the records of the empty topic were.
func TestUserSaysThatTheHistoryIsComplete(t *testing.T) {
	emptied := func(t *testing.T) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.Create("t2", map[string]string{"retention.ms": "-1"})
		w.PutTexts("t2", 0, time.Now(), `{"x":1}`)
		purge(w, "t2")
		w.PutEvery("t1", world.April, world.Day, 61)
		return w
	}
	t.Run("run", world.Virtually(func(t *testing.T) {
		w := emptied(t)
		program.MustRun(w, countedMonths, completeFrom(time.Time{}))
		w.WantCounts("out", 30, 31)
	}))
	t.Run("run from a later time", world.Virtually(func(t *testing.T) {
		w := emptied(t)
		if log := program.MustRun(w, countedMonths, completeFrom(world.April.Add(20*world.Day))); strings.Contains(log, "--complete-from") {
			t.Errorf("the log advises a flag that was given:\n%s", log)
		}
		w.WantCounts("out", 31)
	}))
	t.Run("backfill", world.Virtually(func(t *testing.T) {
		w := emptied(t)
		w.WantLog(program.MustRun(w, countedMonths), "--complete-from", "t2")
		_, _, err := program.Backfill(w, countedMonths, backfill.Request{Mode: backfill.OnlyMissing})
		w.WantLog(fmt.Sprint(err), "--complete-from")
		if _, _, err = program.Backfill(w, countedMonths, backfill.Request{Mode: backfill.OnlyMissing}, completeFrom(world.April.Add(20*world.Day))); err != nil {
			t.Error(err)
		}
		w.WantCounts("out", 31)
	}))
}
