package supervisor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// meterSource returns the setting of a source with a lookup m, whose only key is a.
func meterSource(t *testing.T) string {
	t.Helper()
	table := filepath.Join(t.TempDir(), "meters.csv")
	if err := os.WriteFile(table, []byte("id,factor\na,2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("source: {topics: meter, format: json, lookup: {m: {file: %q, key: id}}}", table)
}

// The second worker replays the open window, and must report only the misses that it is the first to read.
func TestLookupMissesAreCountedOnce(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {"+meterSource(t)+", window: 10m, rollups: [20m], aggregates: {kwh: sum(x * m.factor)}}}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		for _, key := range []string{"b", "c"} {
			stop := program.RunsLive(w, []*planner.Plan{plan})
			miss := fmt.Sprintf(`{"id":%q,"x":1}`, key)
			w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`, miss, "["+miss+","+miss+"]")
			time.Sleep(2 * time.Minute)
			is := w.Monitor.Pipelines()[0]
			stop()
			if want := fmt.Sprintf("for 3 records, with the key %q", key); is.LookupMisses["m"] != 3 || !strings.Contains(fmt.Sprint(is.Problems), want) {
				t.Errorf("misses %v and problems %v, want %s", is.LookupMisses, is.Problems, want)
			}
		}
	})
}

func TestLookupWarningsOfBackfillAndStart(t *testing.T) {
	text := "pipelines: {p: {" + meterSource(t) + ", window: 10m, sink: {format: json, config: {retention.ms: -1}}, aggregates: {kwh: sum(m.factor)}}}"
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		w.PutTexts("meter", 0, world.April, `{"id":"a","x":1}`, `{"id":"b","x":1}`)
		log := program.MustRun(w, strings.Replace(text, "m.factor", "x", 1))
		w.WantLog(log, "no column of lookup m is used")
		log = program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
		w.WantLog(log, "Lookup m found no row")
		w.WantNoLog(log, "no column of lookup")
	})
}

// A backfill hides a record from outside its range by giving it a time before the first window. The table need not
// have a row for that time.
func TestBackfillCountsNoMissesForHiddenRecords(t *testing.T) {
	table := filepath.Join(t.TempDir(), "prices.csv")
	if err := os.WriteFile(table, []byte("id,from,price\na,2026-04-01,2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(`pipelines: {p: {source: {topics: meter, format: json, lookup: {m: {file: %q, key: id, since: from}}},
  window: 1d, sink: {format: json, config: {retention.ms: -1}}, aggregates: {cost: sum(m.price)}}}`, table)
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		w.PutTexts("meter", 0, world.April, `{"id":"a"}`)
		w.PutTexts("meter", 0, world.April.Add(2*world.Day), `{"id":"a"}`, `[{"id":"a"},{"id":"a"}]`)
		w.PutTexts("meter", 0, world.April, `{"id":"b"}`)
		program.MustRun(w, text)
		log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite, To: world.April.Truncate(world.Day).Add(world.Day)})
		w.WantLog(log, "for 1 record, with the key")
		w.WantNoLog(log, "before its first")
	})
}

// pricedBy compiles a pipeline with a lookup m, whose table has the columns id and price, and some rows.
func pricedBy(t *testing.T, rows, rest string) *planner.Plan {
	t.Helper()
	table := filepath.Join(t.TempDir(), "prices.csv")
	if err := os.WriteFile(table, []byte("id,price\n"+rows+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const text = "pipelines: {p: {source: {topics: meter, format: json, lookup: {m: {file: %q, key: id}}}, %s}}"
	return testkit.Parsed(t, fmt.Sprintf(text, table, rest))
}

// wantMessages checks that the active problems with a code have one message for each phrase.
func wantMessages(w *world.World, p *program.Process, code finding.Code, phrases ...string) {
	w.T.Helper()
	var messages []string
	for _, problem := range p.State("p").Problems {
		for _, e := range problem.Examples {
			if problem.Code == code {
				messages = append(messages, e.Message)
			}
		}
	}
	isMissing := func(phrase string) bool { return !strings.Contains(fmt.Sprint(messages), phrase) }
	if len(messages) != len(phrases) || slices.ContainsFunc(phrases, isMissing) {
		w.T.Errorf("%s has the messages %q, want %q", code, messages, phrases)
	}
}

func withUsualTiming(c *kafka.Config) { c.Timing = member.Timing{} }

func TestLookupMissesStayWhileTheirWindowIsOpen(t *testing.T) {
	const rest = "window: 1m, rollups: [1h], aggregates: {cost: sum(x * m.price)}"
	broken, halfFixed, fixed := pricedBy(t, "a,1\nb,", rest), pricedBy(t, "a,1\nb,2", rest), pricedBy(t, "a,1\nb,2\nc,3", rest)
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		time.Sleep(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`, `{"id":"b","x":1}`, `{"id":"c","x":1}`)
		p := program.Launch(w, withUsualTiming, broken)
		time.Sleep(9 * time.Minute)
		wantMessages(w, p, finding.LookupMisses, `for 1 record, with the key "b" (line 3)`, `for 1 record, with the key "c"`)
		if got := p.State("p").LookupMisses["m"]; got != 2 {
			t.Errorf("the metric has %d misses, want 2", got)
		}
		p.Stop()

		reloads := make(chan supervisor.Reload)
		p = program.Launch(w, func(c *kafka.Config) { c.Timing, c.Reloads = member.Timing{}, reloads }, broken)
		defer p.Stop()
		time.Sleep(7 * time.Minute)
		if !strings.Contains(fmt.Sprint(p.State("p").Problems), string(finding.LookupMisses)) {
			t.Errorf("after a restart, the problems are %v", p.State("p").Problems)
		}

		reload := func(plan *planner.Plan) {
			outcome := make(chan error, 1)
			reloads <- supervisor.Reload{Plans: []*planner.Plan{plan}, Done: func(err error) { outcome <- err }}
			if err := <-outcome; err != nil {
				t.Error(err)
			}
			time.Sleep(30 * time.Second)
		}
		reload(halfFixed)
		wantMessages(w, p, finding.LookupMisses, `for earlier records of the open windows, with the key "c"`)
		if since := p.State("p").Problems[0].Since; time.Since(since) < 7*time.Minute {
			t.Errorf("the problem has cleared in between, and is active since %v", since)
		}
		reload(fixed)
		wantMessages(w, p, finding.LookupMisses)
	})
}

func TestLookupMissesClearAfterTheirWindowIsWritten(t *testing.T) {
	plan := pricedBy(t, "a,1", "window: {size: 10s, grace: 1s}, idle: 10s, aggregates: {cost: sum(m.price)}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		w.PutTexts("meter", 0, time.Now().Add(-time.Minute), `{"id":"b"}`)
		w.PutTexts("meter", 0, time.Now(), `{"id":"a"}`)
		p := program.Launch(w, withUsualTiming, plan)
		defer p.Stop()
		time.Sleep(4 * time.Minute)
		wantMessages(w, p, finding.LookupMisses, `with the key "b"`)
		time.Sleep(2 * time.Minute)
		wantMessages(w, p, finding.LookupMisses)
	})
}

func TestReloadDoesNotClearMissesOfAWrittenWindow(t *testing.T) {
	plan := pricedBy(t, "a,1", "window: {size: 10s, grace: 1s}, idle: 10s, aggregates: {cost: sum(m.price)}")
	unrelated := pricedBy(t, "a,1", "window: {size: 10s, grace: 1s}, idle: 10s, aggregates: {cost: sum(m.price), most: max(m.price)}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		reloads := make(chan supervisor.Reload)
		p := program.Launch(w, func(c *kafka.Config) { c.Timing, c.Reloads = member.Timing{}, reloads }, plan)
		defer p.Stop()
		// The window has the warning a moment before the miss is committed. That must not pass for a second problem.
		for range 10 {
			time.Sleep(1300 * time.Millisecond)
			w.PutTexts("meter", 0, time.Now(), `{"id":"b"}`)
		}
		time.Sleep(time.Minute)
		wantMessages(w, p, finding.LookupMisses, `with the key "b"`)
		reloads <- supervisor.Reload{Plans: []*planner.Plan{unrelated}, Done: func(err error) {
			if err != nil {
				t.Error(err)
			}
		}}
		time.Sleep(time.Minute)
		wantMessages(w, p, finding.LookupMisses, `with the key "b"`)
	})
}

func TestSecondStageReportsInheritedMisses(t *testing.T) {
	first := testkit.Parsed(t, "pipelines: {first: {"+meterSource(t)+", window: 1m, aggregates: {kwh: sum(m.factor)}, sink: {topic: minutes, format: json}}}")
	second := testkit.Parsed(t, "pipelines: {p: {source: {topics: minutes, format: json}, window: 1h, aggregates: {kwh: sum(kwh)}}}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		time.Sleep(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))
		w.PutTexts("meter", 0, time.Now(), `{"id":"a"}`, `{"id":"b"}`)
		w.PutTexts("meter", 0, time.Now().Add(70*time.Second), `{"id":"a"}`)
		time.Sleep(70 * time.Second)
		p := program.Launch(w, withUsualTiming, first, second)
		defer p.Stop()
		time.Sleep(7 * time.Minute)
		wantMessages(w, p, finding.LookupMisses, "Open windows will be written with the warning lookup-misses")
	})
}

func TestLookupUnmatchedAppearsAndClears(t *testing.T) {
	plan := pricedBy(t, "10.0.0.0/8,1", "window: 1m, aggregates: {cost: 'sum(m.price ?? 0)'}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		w.PutTexts("meter", 0, time.Now(), slices.Repeat([]string{`{"id":"10.1.2.3"}`}, 100)...)
		p := program.Launch(w, withUsualTiming, plan)
		defer p.Stop()
		time.Sleep(30 * time.Second)
		wantMessages(w, p, finding.LookupUnmatched)
		time.Sleep(time.Minute)
		wantMessages(w, p, finding.LookupUnmatched, `none of 100 records, with the key "10.1.2.3"`)
		wantMessages(w, p, finding.LookupMisses)
		w.PutTexts("meter", 0, time.Now(), `{"id":"10.0.0.0/8"}`)
		time.Sleep(5 * time.Second)
		wantMessages(w, p, finding.LookupUnmatched)
	})
}

// With a row in the table, the record would have been rejected. Either way, its window lacks it, and adding the row later
// does not bring it back.
func TestFutureRecordThatAMissFiltersOutGivesAWarning(t *testing.T) {
	for name, c := range map[string]struct{ addedRow, want string }{
		"the table stays":  {"", "6 a: 1 future-records,lookup-misses"},
		"the row is added": {"new,2026-01-01,basic,2\n", "6 a: 1 future-records"},
	} {
		t.Run(name, func(t *testing.T) {
			world.InVirtualTime(t, func(t *testing.T) {
				d := &program.PricedDays{World: world.New(t, 1, map[string]int32{"t1": 1}), Settings: "group_by: id"}
				d.Where = `, time: {field: at, unit: s}, where: 'c.plan == "basic"'`
				send := func(id string, at time.Time) {
					d.PutTexts("t1", 0, time.Now(), fmt.Sprintf(`{"id":%q,"x":1,"at":%d}`, id, at.Unix()))
				}
				const days = 5
				send("new", time.Now().AddDate(0, 0, days))
				d.RunWithRows(world.FirstPrices)
				for range days - 1 {
					time.Sleep(24 * time.Hour)
					send("b", time.Now())
				}
				time.Sleep(24 * time.Hour)
				send("a", time.Now())
				d.RunWithRows(world.FirstPrices)
				program.MustRun(d.World, d.SpecWithRows(world.FirstPrices+c.addedRow))
				d.WantWarnings("out", c.want)
			})
		})
	}
}

// The problem is active while an open window has the warning, and a window in ten years would keep it so for ever.
func TestMissThatIsDatedYearsAheadLeavesNoLastingProblem(t *testing.T) {
	for name, record := range map[string]string{"one row": `{"id":"new","at":%d}`, "two rows": `[{"id":"new","at":%d},{"id":"b","at":%[1]d}]`} {
		t.Run(name, func(t *testing.T) {
			world.InVirtualTime(t, func(t *testing.T) {
				d := &program.PricedDays{World: world.New(t, 1, map[string]int32{"t1": 1}), Settings: "group_by: id"}
				d.Where = `, time: {field: at, unit: s}, where: 'c.plan == "basic"'`
				d.PutTexts("t1", 0, time.Now(), fmt.Sprintf(`{"id":"a","x":1,"at":%d}`, time.Now().Unix()))
				d.PutTexts("t1", 0, time.Now(), fmt.Sprintf(record, time.Now().AddDate(10, 0, 0).Unix()))
				p := program.Launch(d.World, withUsualTiming, testkit.Parsed(t, d.SpecWithRows(world.FirstPrices)))
				defer p.Stop()
				time.Sleep(time.Minute)
				wantMessages(d.World, p, finding.LookupMisses, `with the key "new"`)
				time.Sleep(6 * time.Minute)
				wantMessages(d.World, p, finding.LookupMisses)
			})
		})
	}
}
