package backfill_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file has the fixture for the tests of dry runs, and tests what a dry run computes. All these tests give times as
// hours since the 1st of April, so 1.5 is 01:30.

func atHour(hours float64) time.Time {
	return world.OnApril(1, 0).Add(time.Duration(hours * float64(time.Hour)).Round(time.Millisecond))
}

func hourNanos(hours float64) int64 { return atHour(hours).UnixNano() }

func hourText(nanos int64) string {
	if nanos == stream.None {
		return "none"
	}
	if nanos > time.Now().UnixNano() {
		return "future"
	}
	return fmt.Sprintf("%.5g", time.Duration(nanos-hourNanos(0)).Hours())
}

// periodText returns "" for the zero period.
func periodText(period engine.Gap) string {
	if period == (engine.Gap{}) {
		return ""
	}
	return hourText(period.From) + "-" + hourText(period.To)
}

// hourlySums is a spec that adds up x by id and hour. Each change is a line of YAML, which adds or replaces a setting.
func hourlySums(changes ...string) string {
	settings := map[string]string{
		"source": `{topics: "t*", format: json}`, "group_by": "id", "window": "1h", "idle": "off",
		"aggregates": "{v: sum(x)}", "sink": "{topic: out, partitions: 1, config: {retention.ms: -1}}",
	}
	for _, change := range changes {
		name, value, _ := strings.Cut(change, ": ")
		settings[name] = value
	}
	text := "pipelines:\n  p:\n"
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		text += "    " + name + ": " + settings[name] + "\n"
	}
	return text
}

func sourceWith(settings string) string {
	return `source: {topics: "t*", format: json, ` + settings + `}`
}

const halfHourSessions = "window: {session: 30m, max: 2h}"

// dryWorld has the source topic t1.
type dryWorld struct{ *world.World }

// dryCase runs a subtest in virtual time, with the given number of partitions.
func dryCase(t *testing.T, name string, partitions int32, test func(dryWorld)) {
	t.Run(name, world.Virtually(func(t *testing.T) {
		test(dryWorld{world.New(t, 1, map[string]int32{"t1": partitions})})
	}))
}

// put writes a record of a group, with an x of 1, for each of the times.
func (w dryWorld) put(partition int32, id string, hours ...float64) {
	for _, h := range hours {
		w.putText(partition, h, fmt.Sprintf(`{"id":%q,"x":1}`, id))
	}
}

func (w dryWorld) putText(partition int32, hours float64, text string) {
	w.PutTexts("t1", partition, atHour(hours), text)
}

// runLive runs the live pipeline to the end of the source, and leaves its last windows open.
func (w dryWorld) runLive(text string) {
	w.T.Helper()
	program.MustRun(w.World, text, program.KeepOpen)
}

func (w dryWorld) want(what string, got, want any) {
	w.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.T.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// wantHours checks for which of the first six hours something holds of group a. They are named by their starts.
func (w dryWorld) wantHours(what string, holds func(*stream.Result) bool, want ...int) {
	w.T.Helper()
	var got []int
	for h := range 6 {
		if holds(storedResult("a", float64(h), float64(h+1))) {
			got = append(got, h)
		}
	}
	w.want(what, got, want)
}

// drySource prepares a spec as an audit does.
func (w dryWorld) drySource(text string, flags ...func(*kafka.Config)) backfill.DrySource {
	w.T.Helper()
	cfg := program.Config(w.World, "")
	for _, flag := range flags {
		flag(&cfg)
	}
	plan := testkit.Parsed(w.T, text)
	inspector, err := supervisor.Inspect(w.T.Context(), cfg, []*planner.Plan{plan})
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(inspector.Close)
	source, err := inspector.DrySource(w.T.Context(), plan)
	if err != nil {
		w.T.Fatal(err)
	}
	return source
}

func hoursBetween(from, to float64) backfill.DryRequest {
	return backfill.DryRequest{From: atHour(from), To: atHour(to)}
}

// testedRun is a dry run with its results, which are sorted texts such as "a 0-1 n=2".
type testedRun struct {
	*backfill.DryRun
	w       dryWorld
	results []string
	whyKept map[string]string // by result, for those that have a reason
}

func (w dryWorld) locate(text string, request backfill.DryRequest, flags ...func(*kafka.Config)) *testedRun {
	w.T.Helper()
	run, err := backfill.Locate(w.T.Context(), w.drySource(text, flags...), request)
	if err != nil {
		w.T.Fatal(err)
	}
	return &testedRun{DryRun: run, w: w, whyKept: map[string]string{}}
}

func (r *testedRun) compute() *testedRun {
	r.w.T.Helper()
	collect := func(computed []backfill.Computed) error {
		for _, c := range computed {
			r.w.want("the key of a record", string(c.Record.Key), c.Key)
			text := resultText(c.Result)
			if c.IsOpen {
				text += " open"
			}
			if c.WhyKept != "" {
				r.whyKept[text] = c.WhyKept
			}
			r.results = append(r.results, text)
		}
		return nil
	}
	if err := r.Compute(r.w.T.Context(), backfill.DryHooks{Results: collect, ComparesIDs: true}); err != nil {
		r.w.T.Fatal(err)
	}
	slices.Sort(r.results)
	return r
}

// dry computes the windows between two times.
func (w dryWorld) dry(text string, from, to float64, flags ...func(*kafka.Config)) *testedRun {
	w.T.Helper()
	return w.locate(text, hoursBetween(from, to), flags...).compute()
}

func (r *testedRun) wantResults(want ...string) {
	r.w.T.Helper()
	r.w.want("results", strings.Join(r.results, ", "), strings.Join(want, ", "))
}

func resultText(r *stream.Result) string {
	return fmt.Sprintf("%s %s-%s n=%d", strings.Trim(r.Key, `["]`), hourText(r.Start), hourText(r.End), r.Count)
}

func storedResult(id string, start, end float64) *stream.Result {
	return &stream.Result{Sink: "out", Key: fmt.Sprintf("[%q]", id), Start: hourNanos(start), End: hourNanos(end)}
}

// storedSession is storedResult under halfHourSessions.
func storedSession(id string, first, last float64) *stream.Result {
	r := storedResult(id, first, last)
	r.After = int64(30 * time.Minute)
	return r
}

// declaredSpans is the spec for declare.
var declaredSpans = hourlySums("window: {from: reports, start: {field: from, unit: ms}, end: {field: to, unit: ms}, wait: 3h}")

// declare writes a span for each of the hours, which has the middle 30 minutes of that hour.
func (w dryWorld) declare(hours ...float64) {
	w.Create("reports", map[string]string{"retention.ms": "-1"})
	for _, h := range hours {
		w.PutTexts("reports", 0, atHour(h+0.75), fmt.Sprintf(`{"from":%d,"to":%d}`, atHour(h+0.25).UnixMilli(), atHour(h+0.75).UnixMilli()))
	}
}

func TestDryRunComputes(t *testing.T) {
	dryCase(t, "closed and open windows", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1, 1.5, 2.5, 3.5)
		w.runLive(hourlySums())
		w.put(0, "b", 1.9)
		w.dry(hourlySums(), 1, 5).wantResults("a 1-2 n=2", "a 2-3 n=1", "b 1-2 n=1")
		w.dry(hourlySums(), 0.1, 2.9).wantResults("a 1-2 n=2", "b 1-2 n=1")

		request := hoursBetween(2, 5)
		request.WithOpen = true
		w.locate(hourlySums(), request).compute().wantResults("a 2-3 n=1", "a 3-4 n=1 open")
		w.want("results in the sink", len(w.InOrder("out")), 3)
	})
	dryCase(t, "what comes after Locate is ignored", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.5)
		w.runLive(hourlySums())
		run := w.locate(hourlySums(), hoursBetween(0, 5))
		w.put(0, "a", 0.6, 4.5)
		w.runLive(hourlySums())
		run.compute().wantResults("a 0-1 n=1")
	})
	dryCase(t, "the lead-in of a counter is not yielded", 1, func(w dryWorld) {
		text := hourlySums("aggregates: {v: increase(x)}", "max_gap: 2h")
		w.put(0, "a", 0.5, 1.5, 2.5, 3.5)
		w.runLive(text)
		run := w.dry(text, 2, 3)
		run.wantResults("a 2-3 n=1")
		w.want("repeated", run.repeated(), "[a 2-3 n=1]")
	})
	dryCase(t, "hooks and progress", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.2, 1.5, 2.5, 3.5)
		w.runLive(hourlySums())
		var last backfill.Progress
		request := hoursBetween(1, 3)
		request.Progress = func(p backfill.Progress) { last = p }
		w.locate(hourlySums(), request).compute()
		w.want("progress", last, backfill.Progress{Pipeline: "p", Step: "3/3 computing windows", Done: 3, Total: 3})

		var calls []string
		full := errors.New("the disk is full")
		err := w.locate(hourlySums(), request).Compute(w.T.Context(), backfill.DryHooks{
			Begin:   func(*engine.Worker) { calls = append(calls, "begin") },
			Results: func([]backfill.Computed) error { calls = append(calls, "results"); return full },
		})
		w.want("calls", calls, "[begin results]")
		w.want("the error of the hook is returned", errors.Is(err, full), true)
	})
	dryCase(t, "many results come in portions", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 2.5)
		w.runLive(hourlySums())
		var lines []string
		for i := range 4097 {
			lines = append(lines, fmt.Sprintf(`{"id":"%d","x":1}`, i))
		}
		w.putText(0, 1.5, strings.Join(lines, "\n"))
		var sizes []int
		count := func(computed []backfill.Computed) error { sizes = append(sizes, len(computed)); return nil }
		w.want("error", w.locate(hourlySums(), hoursBetween(1, 2)).Compute(w.T.Context(), backfill.DryHooks{Results: count}), nil)
		w.want("portions", sizes, "[4096 1]")
	})
	dryCase(t, "spans", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.1, 1.5, 1.6, 2.5, 9)
		w.declare(0, 1, 2)
		w.runLive(declaredSpans)
		w.want("inputs", w.drySource(declaredSpans).Inputs(), "[t1 reports]")
		w.want("inputs without spans", w.drySource(hourlySums()).Inputs(), "[t1]")
		run := w.dry(declaredSpans, 0.5, 5)
		run.wantResults("a 1.25-1.75 n=2", "a 2.25-2.75 n=1")
		w.want("HasLostRecords", run.HasLostRecords(), false)
		w.want("a span that begins before the request", run.covers(storedResult("a", 0.25, 0.75)), "false false")
		w.want("a span in the request", run.covers(storedResult("a", 1.25, 1.75)), "true true")
		w.want("Unclosed", run.unclosed(), "/")

		w.DeleteBefore("reports", 1)
		run = w.locate(declaredSpans, backfill.DryRequest{To: atHour(5)}).compute()
		run.wantResults("a 1.25-1.75 n=2", "a 2.25-2.75 n=1")
		w.want("HasLostRecords", run.HasLostRecords(), true)
		w.want("a span before the first that remains", run.covers(storedResult("a", 0.25, 0.75)), "false false")
		w.want("the first span that remains", run.covers(storedResult("a", 1.25, 1.75)), "true true")

		run = w.dry(declaredSpans, 0, 5)
		w.want("a lost span after --from", run.covers(storedResult("a", 0.25, 0.75)), "true true")
		w.WantLog(run.WhyKept(storedResult("a", 0.25, 0.75), nil), "may have lost the record that declared this span")
	})
}
