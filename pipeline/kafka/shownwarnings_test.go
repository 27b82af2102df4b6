package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/status"
)

// The tests of this file check where the warnings of results are shown. It is midnight on 1 June.

// hourlyUntilNow returns a world whose topic t1 has a record for each hour since noon on 28 May.
func hourlyUntilNow(t *testing.T) *world {
	w := newWorld(t, 1, nil)
	w.create("t1", map[string]string{"retention.ms": "-1"})
	first := time.Date(2026, 5, 28, 12, 0, 0, 0, time.UTC)
	w.putEvery("t1", first, time.Hour, int(time.Since(first)/time.Hour)+1)
	return w
}

func specWithWindow(window string) string {
	return `pipelines: {p: {source: {topics: t1, format: json}, window: ` + window + `, operations: sum,
  sink: {topic: "out-{size}", format: json, config: {retention.ms: -1}}}}`
}

// statusAfter runs a worker, and returns its status after each of some durations.
func (w *world) statusAfter(text string, durations ...time.Duration) (all []status.Pipeline) {
	stop := w.runsLive([]*planner.Plan{testkit.Parsed(w.t, text)})
	defer stop()
	for _, d := range durations {
		time.Sleep(d)
		all = append(all, w.monitor.Pipelines()[0])
	}
	return all
}

// warningsIn counts the results of some sinks by the codes in their headers.
func (w *world) warningsIn(sinks ...string) status.WarnedResults {
	counts := status.WarnedResults{}
	for _, sink := range sinks {
		for _, r := range w.inOrder(sink) {
			for _, code := range records.WarningsOf(r) {
				counts[code]++
			}
		}
	}
	return counts
}

func warnedProblem(is status.Pipeline) (p status.Problem, found bool) {
	i := slices.IndexFunc(is.Problems, func(p status.Problem) bool { return p.Code == finding.ResultsWithWarnings })
	if i < 0 {
		return p, false
	}
	return is.Problems[i], true
}

func TestLongWindowWithAWarningFromAStartIsAProblem(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.deleteBefore("t1", 2)
		text := specWithWindow("1h, rollups: [1d]")
		is := w.statusAfter(text, 2*time.Minute, problems.Linger)

		p, found := warnedProblem(is[0])
		if !found || p.Severity != finding.Warning || p.Count != 1 {
			t.Fatalf("the problems are %v", is[0].Problems)
		}
		w.wantLog(p.First().Message+" "+p.First().Command,
			"Some 1d windows from 2026-05-29T00:00:00Z to 2026-06-01T00:00:00Z were written to out-1d with the warning start-estimated",
			"--from 2026-05-29T00:00:00Z --to 2026-06-01T00:00:00Z --overwrite --complete-from 2026-05-29T00:00:00Z")
		if len(is[1].Problems) > 0 {
			t.Errorf("the problem does not clear: %v", is[1].Problems)
		}
		if want := w.warningsIn("out-1h", "out-1d"); len(want) == 0 || !maps.Equal(is[1].WarnedResults, want) {
			t.Errorf("the worker has counted %v, but the sinks have %v", is[1].WarnedResults, want)
		}
		w.wantLog(fmt.Sprint(is[1].WindowsWithWarnings(testkit.Parsed(t, text))),
			"start-estimated: 1d windows from 2026-06-01 to 2026-06-02 UTC, in out-1d")

		log := w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
		w.wantNoLog(log, "will carry")
		w.wantNoLog(log, string(finding.ResultsWithWarnings))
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
	f := func(name, window, wantWarning string, prepare func(w *world, text string)) {
		t.Run(name, virtually(func(t *testing.T) {
			w := hourlyUntilNow(t)
			text := specWithWindow(window)
			prepare(w, text)
			is := w.statusAfter(text, 2*time.Minute)[0]
			if _, found := warnedProblem(is); found || is.Results == 0 {
				t.Errorf("%d results, and the problems %v", is.Results, is.Problems)
			}
			if got := strings.Join(slices.Sorted(maps.Keys(is.WarnedResults)), ","); got != wantWarning {
				t.Errorf("the results have the warnings %q, want %q", got, wantWarning)
			}
		}))
	}
	f("a healthy pipeline", "1d", "", func(*world, string) {})
	f("short windows", "12h", "start-estimated", func(w *world, _ string) { w.deleteBefore("t1", 2) })
	f("a warning from a record", "1d", "bad-records", func(w *world, _ string) {
		w.putTexts("t1", 0, time.Now().Add(-day), "{")
	})
	f("an upgrade", "1d", "windows-uncertain", func(w *world, text string) {
		w.deleteBefore("t1", 2)
		w.mustRun(text, func(c *Config) {
			c.CloseOpen = false
			c.Between = func(c engine.Client) engine.Client { return forgetWarnings{c} }
		})
		w.wantLog(notesOf(w.inspect(text).Findings), "note windows-uncertain", "because the pipeline was upgraded")
		time.Sleep(day)
		w.putOne("t1", time.Now())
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
	inVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		text := specWithWindow("1h, rollups: [1d]")
		if notes := notesOf(w.inspect(text).Findings); notes != "" {
			t.Errorf("a log with all its records has the notes:\n%s", notes)
		}

		w.deleteBefore("t1", 2)
		notes := notesOf(w.inspect(text).Findings)
		w.wantLog(notes, "note start-estimated: The results of the 1h windows from 2026-05-28 15:00 to",
			"note start-estimated: The results of the 1d windows from 2026-05-29 to 2026-06-02 UTC", "at the first start")
		log := w.mustRun(text, func(c *Config) { c.CloseOpen = false })
		for line := range strings.Lines(notes) {
			w.wantLog(log, strings.TrimSpace(strings.TrimPrefix(line, "note start-estimated: ")))
		}

		stored := notesOf(w.inspect(text).Findings)
		w.wantLog(stored, "note start-estimated: The results of the 1d windows from 2026-05-31 to 2026-06-02 UTC")
		w.wantNoLog(stored, "at the first start")
	})
}

func TestLogNamesPartialSessionsOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.deleteBefore("t1", 2)
		log := w.mustRun(strings.Replace(specWithWindow("{session: 10m}"), "out-{size}", "out", 1))
		if strings.Count(log, "code=windows-partial") != 1 || !strings.Contains(log, "will carry the warning windows-partial") {
			t.Errorf("want one line that names the warning:\n%s", log)
		}
	})
}

func TestPlanNamesTheWarningOfATopicThatLeaves(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := hourlyUntilNow(t)
		w.create("t2", map[string]string{"retention.ms": "-1"})
		w.putOne("t2", time.Now())
		text := specWithWindow("1d")
		w.mustRun(strings.Replace(text, "topics: t1", "topics: [t1, t2]", 1), func(c *Config) { c.CloseOpen = false })
		notes := notesOf(w.inspect(text).Findings)
		w.wantLog(notes, "without the records of t2", "The results will carry the warning windows-partial.")
		if strings.Count(notes, "\n") != 1 {
			t.Errorf("want one finding:\n%s", notes)
		}
	})
}

// abortsFirstResults aborts the first commit that has results.
type abortsFirstResults struct {
	engine.Client
	watch   *watch
	aborted bool
}

func (a *abortsFirstResults) Commit(c *engine.Commit) (bool, error) {
	if a.aborted || len(c.Results) == 0 {
		return a.Client.Commit(c)
	}
	a.aborted = true
	a.watch.Committed(c, time.Now(), false)
	return false, nil
}

func TestResultsWithWarningsAreCountedOnce(t *testing.T) {
	f := func(name, settings string, aborts bool) {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"wells": 1})
			texts := []string{"{"}
			for well := range 50 {
				texts = append(texts, fmt.Sprintf(`{"well":%d,"n":1}`, well))
			}
			w.putTexts("wells", 0, time.Now().Add(-time.Hour), texts...)
			parsed := testkit.Parsed(t, `pipelines: {p: {source: {topics: wells, format: json}, window: 10m, rollups: [20m],
  group_by: well, operations: sum, sink: {topic: "out-{size}", format: json}`+settings+`}}`)
			plan, err := planner.Compile(parsed.Spec, planner.Options{Results: 8})
			if err != nil {
				t.Fatal(err)
			}
			cfg := w.config("w")
			cfg.UntilEnd = true
			cfg.CloseOpen = true
			if aborts {
				cfg.Between = func(c engine.Client) engine.Client { return &abortsFirstResults{Client: c, watch: cfg.Monitor.of("p")} }
			}
			ctx, cancel := context.WithTimeout(t.Context(), patient)
			defer cancel()
			if _, err := Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
				t.Fatal(err)
			}
			want := status.WarnedResults{"bad-records": 100}
			if got := cfg.Monitor.Pipelines()[0].WarnedResults; !maps.Equal(got, want) || !maps.Equal(w.warningsIn("out-10m", "out-20m"), want) {
				t.Errorf("the worker has counted %v, and the sinks have %v, want %v", got, w.warningsIn("out-10m", "out-20m"), want)
			}
			if got := cfg.Monitor.Pipelines()[0].WarnedWindows; len(got) != 2 || got[0].Size != "20m" || got[0].Results != 50 || got[1].Results != 50 {
				t.Errorf("the worker lists %v, want 50 results for each size", got)
			}
		}))
	}
	f("in pages", "", false)
	f("with an updates topic", ", updates: 1s", false)
	f("after an abort", "", true)
}

// Only one result of a window has the warning, and it may be on any page of its commit.
func TestWindowsWithAWarningOfSingleResultsAreListed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"wells": 1})
		for minute := range 10 {
			var texts []string
			for well := range 20 {
				isFine := well != 2*minute || !slices.Contains([]int{1, 3, 5, 7, 8}, minute)
				texts = append(texts, fmt.Sprintf(`{"well":%d,"n":1,"ok":%t}`, well, isFine))
			}
			w.putTexts("wells", 0, time.Now().Add(time.Duration(minute-60)*time.Minute), texts...)
		}
		parsed := testkit.Parsed(t, `pipelines: {p: {source: {topics: wells, format: json, expect: ok}, window: 1m,
  group_by: well, operations: sum, sink: out}}`)
		plan, err := planner.Compile(parsed.Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		defer w.runsLive([]*planner.Plan{plan})()
		time.Sleep(time.Minute)
		var got []string
		for _, e := range w.monitor.Pipelines()[0].WarnedWindows {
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
