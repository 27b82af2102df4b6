package preflight_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// The tests of this file check where the warnings of results are shown. It is midnight on 1 June.

// hourlyUntilNow returns a world whose topic t1 has a record for each hour since noon on 28 May.
func hourlyUntilNow(t *testing.T) *world.World {
	w := world.New(t, 1, nil)
	w.Create("t1", map[string]string{"retention.ms": "-1"})
	first := time.Date(2026, 5, 28, 12, 0, 0, 0, time.UTC)
	w.PutEvery("t1", first, time.Hour, int(time.Since(first)/time.Hour)+1)
	return w
}

func specWithWindow(window string) string {
	return `pipelines: {p: {source: {topics: t1, format: json}, window: ` + window + `, operations: sum,
  sink: {topic: "out-{size}", format: json, config: {retention.ms: -1}}}}`
}

// statusAfter runs a worker, and returns its status after each of some durations.
func statusAfter(w *world.World, text string, durations ...time.Duration) (all []status.Pipeline) {
	stop := program.RunsLive(w, []*planner.Plan{testkit.Parsed(w.T, text)})
	defer stop()
	for _, d := range durations {
		time.Sleep(d)
		all = append(all, w.Monitor.Pipelines()[0])
	}
	return all
}

func warnedProblem(is status.Pipeline) (p problems.Problem, found bool) {
	i := slices.IndexFunc(is.Problems, func(p problems.Problem) bool { return p.Code == finding.ResultsWithWarnings })
	if i < 0 {
		return p, false
	}
	return is.Problems[i], true
}

func TestLongWindowWithAWarningFromAStartIsAProblem(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.DeleteBefore("t1", 2)
		text := specWithWindow("{size: 1h, grace: 1s}, idle: 10s, rollups: [1d]")
		is := statusAfter(w, text, 2*time.Minute, problems.Linger)

		p, found := warnedProblem(is[0])
		if !found || p.Severity != finding.Warning || p.Count != 1 {
			t.Fatalf("the problems are %v", is[0].Problems)
		}
		w.WantLog(p.First().Message+" "+p.First().Command,
			"Some 1d windows from 2026-05-29T00:00:00Z to 2026-06-01T00:00:00Z were written to out-1d with the warning start-estimated",
			"--from 2026-05-29T00:00:00Z --to 2026-06-01T00:00:00Z --overwrite --complete-from 2026-05-29T00:00:00Z")
		if len(is[1].Problems) > 0 {
			t.Errorf("the problem does not clear: %v", is[1].Problems)
		}
		if want := w.WarningsIn("out-1h", "out-1d"); len(want) == 0 || !maps.Equal(is[1].WarnedResults, want) {
			t.Errorf("the worker has counted %v, but the sinks have %v", is[1].WarnedResults, want)
		}
		w.WantLog(fmt.Sprint(is[1].WindowsWithWarnings(testkit.Parsed(t, text))),
			"start-estimated: 1d windows from 2026-06-01 to 2026-06-02 UTC, in out-1d")

		log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
		w.WantNoLog(log, "will carry")
		w.WantNoLog(log, string(finding.ResultsWithWarnings))
	})
}

// forgetWarnings makes the commits of a pipeline look like those of a release that kept no warnings.
type forgetWarnings struct{ engine.Client }

func (f forgetWarnings) Commit(c *engine.Commit) (bool, error) {
	for i, o := range c.Offsets {
		k, err := checkpoint.DecodeCheckpoint(o.Metadata, o.At)
		if err != nil {
			return false, err
		}
		k.Sections[checkpoint.SectionWarnings] = ""
		c.Offsets[i].Metadata = k.Encode(o.At)
	}
	return f.Client.Commit(c)
}

func TestOtherResultsRaiseNoProblemOfWarnings(t *testing.T) {
	f := func(name, window, wantWarning string, prepare func(w *world.World, text string)) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := hourlyUntilNow(t)
			text := specWithWindow("{size: " + window + ", grace: 1s}, idle: 10s")
			prepare(w, text)
			is := statusAfter(w, text, 2*time.Minute)[0]
			if _, found := warnedProblem(is); found || is.Results == 0 {
				t.Errorf("%d results, and the problems %v", is.Results, is.Problems)
			}
			if got := strings.Join(slices.Sorted(maps.Keys(is.WarnedResults)), ","); got != wantWarning {
				t.Errorf("the results have the warnings %q, want %q", got, wantWarning)
			}
		}))
	}
	f("a healthy pipeline", "1d", "", func(*world.World, string) {})
	f("short windows", "12h", "start-estimated", func(w *world.World, _ string) { w.DeleteBefore("t1", 2) })
	f("a warning from a record", "1d", "bad-records", func(w *world.World, _ string) {
		w.PutTexts("t1", 0, time.Now().Add(-world.Day), "{")
	})
	f("an upgrade", "1d", "windows-uncertain", func(w *world.World, text string) {
		w.DeleteBefore("t1", 2)
		program.MustRun(w, text, func(c *kafka.Config) {
			c.CloseOpen = false
			c.Between = func(c engine.Client) engine.Client { return forgetWarnings{c} }
		})
		w.WantLog(notesOf(program.Inspect(w, text).Findings), "note windows-uncertain", "because the pipeline was upgraded")
		time.Sleep(world.Day)
		w.PutOne("t1", time.Now())
	})
}

// notesOf returns the findings that name windows which will carry a warning.
func notesOf(all []finding.Finding) (text string) {
	for _, f := range all {
		if strings.Contains(f.Message, "will carry") {
			text += fmt.Sprintf("%s %s: %s\n", f.Severity, f.Code, f.Message)
		}
	}
	return text
}

func TestPlanAndLogNameTheWindowsThatWillCarryAWarning(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		text := specWithWindow("{size: 1h, grace: 1s}, idle: 10s, rollups: [1d]")
		if notes := notesOf(program.Inspect(w, text).Findings); notes != "" {
			t.Errorf("a log with all its records has the notes:\n%s", notes)
		}

		w.DeleteBefore("t1", 2)
		notes := notesOf(program.Inspect(w, text).Findings)
		w.WantLog(notes, "note start-estimated: The results of the 1h windows from 2026-05-28 15:00 to",
			"note start-estimated: The results of the 1d windows from 2026-05-29 to 2026-06-02 UTC", "at the first start")
		log := program.MustRun(w, text, func(c *kafka.Config) { c.CloseOpen = false })
		for line := range strings.Lines(notes) {
			w.WantLog(log, strings.TrimSpace(strings.TrimPrefix(line, "note start-estimated: ")))
		}

		stored := notesOf(program.Inspect(w, text).Findings)
		w.WantLog(stored, "note start-estimated: The results of the 1d windows from 2026-05-31 to 2026-06-02 UTC")
		w.WantNoLog(stored, "at the first start")
	})
}

func TestLogNamesPartialSessionsOnce(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.DeleteBefore("t1", 2)
		log := program.MustRun(w, strings.Replace(specWithWindow("{session: 10m}"), "out-{size}", "out", 1))
		if strings.Count(log, "code=windows-partial") != 1 || !strings.Contains(log, "will carry the warning windows-partial") {
			t.Errorf("want one line that names the warning:\n%s", log)
		}
	})
}

func TestPlanNamesTheWarningOfATopicThatLeaves(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.Create("t2", map[string]string{"retention.ms": "-1"})
		w.PutOne("t2", time.Now())
		text := specWithWindow("1d")
		program.MustRun(w, strings.Replace(text, "topics: t1", "topics: [t1, t2]", 1), func(c *kafka.Config) { c.CloseOpen = false })
		notes := notesOf(program.Inspect(w, text).Findings)
		w.WantLog(notes, "without the records of t2", "The results will carry the warning windows-partial.")
		if strings.Count(notes, "\n") != 1 {
			t.Errorf("want one finding:\n%s", notes)
		}
	})
}

// Only one result of a window has the warning, and it may be on any page of its commit.
func TestWindowsWithAWarningOfSingleResultsAreListed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"wells": 1})
		for minute := range 10 {
			var texts []string
			for well := range 20 {
				isFine := well != 2*minute || !slices.Contains([]int{1, 3, 5, 7, 8}, minute)
				texts = append(texts, fmt.Sprintf(`{"well":%d,"n":1,"ok":%t}`, well, isFine))
			}
			w.PutTexts("wells", 0, time.Now().Add(time.Duration(minute-60)*time.Minute), texts...)
		}
		parsed := testkit.Parsed(t, `pipelines: {p: {source: {topics: wells, format: json, expect: ok}, window: {size: 1m, grace: 1s}, idle: 10s,
  group_by: well, operations: sum, sink: out}}`)
		plan, err := planner.Compile(parsed.Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		defer program.RunsLive(w, []*planner.Plan{plan})()
		time.Sleep(time.Minute)
		var got []string
		for _, e := range w.Monitor.Pipelines()[0].WarnedWindows {
			got = append(got, e.Code+": "+strings.ReplaceAll(e.Counted(), "2026-05-31 ", ""))
		}
		want := []string{
			"unexpected-values: 2 results of 1m windows from 23:07 to 23:09 UTC",
			"unexpected-values: 1 result of 1m windows from 23:05 to 23:06 UTC",
			"unexpected-values: 2 results of some 1m windows from 23:01 to 23:04 UTC",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
