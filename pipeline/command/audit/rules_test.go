package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file tests the rules that need no broker, which docs/guides/checking-results.md describes. Times are in hours since
// the start of 1 December 2025, and an audit begins at hour 246, which is 06:00 on the 11th.

const began = 246

func hour(h float64) int64 {
	return time.Date(2025, 12, 1, 0, 0, 0, 0, time.UTC).UnixNano() + int64(h*float64(time.Hour))
}

func hours(from, to float64) engine.Gap { return engine.Gap{From: hour(from), To: hour(to)} }

// planOf returns a pipeline that reads one topic and writes the topic of its own name.
func planOf(t *testing.T, name, source, settings string) *planner.Plan {
	t.Helper()
	if !strings.Contains(settings, "aggregates:") {
		settings += ", aggregates: {total: sum(total)}"
	}
	return testkit.Parsed(t, fmt.Sprintf("pipelines: {%s: {source: {format: json, topics: %s}, sink: {topic: %[1]s, format: json}, %[3]s}}",
		name, source, settings))
}

// auditOf returns an audit of a range, which selects only the last plan and accepts no warning.
func auditOf(times engine.Gap, plans ...*planner.Plan) *audit {
	a := &audit{
		backfills: map[string]map[string]*neededBackfill{},
		chains:    findChains(plans, timeOf(hour(began))),
		scopes:    map[*planner.Plan]*scope{},
		audited:   map[sinkOfSize]*asInput{},
	}
	a.loaded = plans
	a.From = timeOf(times.From)
	a.To = timeOf(times.To)
	a.summary.Began = timeOf(hour(began))
	a.Allows = func(string, string) bool { return false }
	a.Selects = func(w spec.Window) bool { return w.Length() == plans[len(plans)-1].Spec.Window.Length() }
	a.Inspector = &supervisor.Inspector{Config: supervisor.Config{Flags: []string{}}}
	for _, plan := range plans {
		a.pipelines = append(a.pipelines, plan.Spec.Name)
	}
	return a
}

// sizeOf returns the audit of a pipeline with some window.
func sizeOf(t *testing.T, window string, times engine.Gap) *size {
	t.Helper()
	plan := planOf(t, "p", "in", "window: "+window)
	a := auditOf(times, plan)
	a.scopes[plan] = &scope{times: a.askedTimes(), isAsked: true}
	return a.newSize(plan)
}

func wantPeriod(t *testing.T, what string, got, want engine.Gap) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v to %v, want %v to %v", what, timeOf(got.From), timeOf(got.To), timeOf(want.From), timeOf(want.To))
	}
}

func TestRangeOfAnEarlierStage(t *testing.T) {
	tuesday := hours(24, 48)
	f := func(writer, source, reader string, asked, want engine.Gap) {
		t.Helper()
		first := planOf(t, "first", "in", "window: "+writer)
		a := auditOf(asked, first, planOf(t, "second", source, reader))
		if err := a.findScopes(t.Context()); err != nil {
			t.Fatal(err)
		}
		own := cmp.Or(a.scopes[first], &scope{})
		wantPeriod(t, writer+" before "+reader, own.times, want)
		if own.isAsked || want != (engine.Gap{}) && own.reader != "second" {
			t.Errorf("the first stage has the scope %+v, want one for the sake of the second", own)
		}
	}
	f("1h", "first", "window: 1d", tuesday, tuesday)
	f("1h", "first", "window: 1d", hours(20, 50), tuesday)
	f("1h", "first", "window: 1d", hours(25, 48), engine.Gap{})
	f("{size: 6h, advance: 1h}", "first", "window: 1d", tuesday, hours(19, 53))
	f("{size: 12h, advance: 1h}", "first", "window: 1d", hours(216, 240), hours(205, began))
	f("1h", "first", "window: 1d, aggregates: {total: increase(total)}", tuesday, hours(0, 48))
	f("1h", "first, time: window_end", "window: 1d", tuesday, hours(23, 48))
	f("{session: 1h}", "first", "window: 1d", tuesday, tuesday)
	f("1h", "elsewhere", "window: 1d", tuesday, engine.Gap{})
}

func TestWithEarlierStages(t *testing.T) {
	loaded := []*planner.Plan{
		planOf(t, "a", "in", "window: 1h"), planOf(t, "b", "a", "window: 6h"), planOf(t, "c", "b", "window: 1d"), planOf(t, "d", "in", "window: 1h"),
	}
	for only, want := range map[string]string{"": "c b a", "c": "c", "b c": "c b", "a b c": "c b a", "c d": "pipeline d", "a c": "pipeline a"} {
		plans, err := withEarlierStages(loaded[2:3], loaded, strings.Fields(only))
		var names []string
		for _, plan := range plans {
			names = append(names, plan.Spec.Name)
		}
		if got := strings.Join(names, " "); got != want && (err == nil || !strings.Contains(err.Error(), "--only names "+want)) {
			t.Errorf("with --only %q, got %q and the error %v, want %q", only, got, err, want)
		}
	}
}

// An earlier stage is audited over a wider range than the flags select.
func TestWindowsThatTheFlagsSelect(t *testing.T) {
	f := func(window string, result engine.Gap, wantAsked, wantLate bool) {
		t.Helper()
		s := sizeOf(t, window, hours(24, 48))
		s.reader = "later"
		r := &stream.Result{Start: result.From, End: result.To}
		if s.asksFor(r) != wantAsked || s.mayBeLateInput(r) != wantLate {
			t.Errorf("%s from %v: asked %t and a late input %t, want %t and %t", window, timeOf(r.Start), s.asksFor(r), s.mayBeLateInput(r), wantAsked, wantLate)
		}
		s.isAsked = false
		if s.asksFor(r) || s.askedPartOf(hours(0, 72)) != (engine.Gap{}) {
			t.Errorf("%s is asked for although the flags do not select its size", window)
		}
	}
	f("1h", hours(23, 24), false, false)
	f("1h", hours(24, 25), true, false)
	f("1h", hours(47, 48), true, false)
	f("1h", hours(48, 49), false, false)
	const sessions = "{session: 1h}"
	f(sessions, hours(22, 23.5), false, false)
	f(sessions, hours(22, 24), true, false)
	f(sessions, hours(23, 25), true, true)
	f(sessions, hours(47, 49), true, false)
	f(sessions, hours(48, 49), false, false)

	s := sizeOf(t, "6h", hours(23, 50))
	wantPeriod(t, "the asked part", s.askedPartOf(hours(0, 72)), hours(0, 72))
	s.reader = "later"
	wantPeriod(t, "the asked part of a wider range", s.askedPartOf(hours(0, 72)), hours(24, 48))
	wantPeriod(t, "the asked part of a short period", s.askedPartOf(hours(30, 36)), hours(30, 36))
}

func TestFutureWindows(t *testing.T) {
	f := func(window string, asked, want engine.Gap) {
		t.Helper()
		wantPeriod(t, window, sizeOf(t, window, asked).futureWindows(), want)
	}
	f("1d", hours(0, 240), engine.Gap{})
	f("1d", hours(0, 263), engine.Gap{})
	f("1d", hours(0, 264), hours(240, 264))
	f("1d", hours(250, 300), hours(264, 288))
	f("1d", hours(250, 280), engine.Gap{})
	f("1h", hours(0, began), engine.Gap{})
	f("{size: 2d, advance: 1d}", hours(0, 288), hours(216, 288))
}

func TestRangeWithoutWindows(t *testing.T) {
	for want, asked := range map[string]engine.Gap{"No window of the range has ended yet.": hours(240, 264), "It is gone.": hours(216, 264)} {
		s := sizeOf(t, "1d", asked)
		if err := s.reportNoWindow(errors.New("it is gone")); err != nil || !slices.Equal(s.report.Notes, []string{want}) {
			t.Errorf("got the notes %q and the error %v, want %q", s.report.Notes, err, want)
		}
	}
}

func TestNotesOnStraddlers(t *testing.T) {
	f := func(window string, asked engine.Gap, want ...string) {
		t.Helper()
		if got := sizeOf(t, window, asked).conclude().Notes; !slices.Equal(got, want) {
			t.Errorf("%s has the notes %q, want %q", window, got, want)
		}
	}
	f("1d", hours(24, 72))
	f("{session: 1h}", hours(25, 71))
	f("1d", hours(25, 71),
		"The window from 2025-12-02 to 2025-12-03 straddles --from, and was not checked.",
		"The window from 2025-12-03 to 2025-12-04 straddles --to, and was not checked.")
	f("{size: 3d, advance: 1d}", hours(48, 168),
		"The windows between 2025-12-01 and 2025-12-05 that straddle --from were not checked.",
		"The windows between 2025-12-06 and 2025-12-10 that straddle --to were not checked.")
}

// The checked period begins after the results that earliest has left out.
func TestCheckedPeriodAfterExpiredResults(t *testing.T) {
	for expiredThrough, want := range map[float64]engine.Gap{24: hours(24, 72), 48: hours(48, 72), 72: {}} {
		s := sizeOf(t, "1d", hours(0, 72))
		s.report.Checked = true
		s.checked = hours(0, 72)
		s.expired = 1
		s.expiredThrough = hour(expiredThrough)
		report := s.conclude()
		if report.Checked != (want != engine.Gap{}) {
			t.Errorf("with results expired through hour %v, checked is %t", expiredThrough, report.Checked)
		}
		if report.Checked {
			wantPeriod(t, "checked", engine.Gap{From: report.From.UnixNano(), To: report.To.UnixNano()}, want)
		}
	}
}

func TestPeriodOfABackfill(t *testing.T) {
	f := func(window string, stored, want engine.Gap) {
		t.Helper()
		s := sizeOf(t, window, hours(24, 72))
		needed := s.backfillOf(s.plan, "in")
		s.include(needed, s.plan, stored)
		for got := range needed.wrong {
			wantPeriod(t, window, got, want)
		}
		if len(needed.wrong) != 1 || needed.lastEnd != want.To {
			t.Errorf("%s: got %d periods that end at %v", window, len(needed.wrong), timeOf(needed.lastEnd))
		}
	}
	f("1d", hours(24, 48), hours(24, 48))
	f("1d", hours(36, 37), hours(24, 48))
	f("1d", hours(36, 60), hours(24, 72))
	f("{size: 2d, advance: 1d}", hours(24, 25), hours(24, 72))
	const sessions, second = "{session: 1h}", int64(time.Second)
	f(sessions, engine.Gap{From: hour(30) + second/2, To: hour(31)}, engine.Gap{From: hour(30), To: hour(31) + second})
	f(sessions, hours(20, 80), hours(24, 72))
	f(sessions, hours(20, 22), engine.Gap{From: hour(24), To: hour(24) + 1})
	f(sessions, hours(80, 82), engine.Gap{From: hour(72) - 1, To: hour(72)})
}

func TestTimesAtWhichAnInputCounts(t *testing.T) {
	f := func(source string, want engine.Gap) {
		t.Helper()
		writer := planOf(t, "first", "in", "window: 1h, aggregates: {total: sum(x), begins: window_start(), ends: window_end()}")
		got := timesOfInput(stages.Link{Topic: "first", Writer: writer, Reader: planOf(t, "second", source, "window: 1d")}, hours(2, 3))
		wantPeriod(t, source, engine.Gap{From: got.From, To: got.To}, want)
	}
	f("first", engine.Gap{From: hour(2.5), To: hour(2.5) + 1})
	f("first, time: begins", hours(2, 3))
	f("first, time: ends", engine.Gap{From: hour(2), To: hour(3) + 1})
	f("first, time: window_start", engine.Gap{From: hour(2), To: hour(3) + 1}) // The sink has no such field without timestamps.
}

func TestWindowsThatALaterStageRevises(t *testing.T) {
	first := planOf(t, "first", "in", "window: 1h")
	second := planOf(t, "second", "first", "window: 1d, updates: {revise: 30d}")
	f := func(changed engine.Gap, lastRepair float64, want engine.Gap) {
		t.Helper()
		a := auditOf(hours(0, began), first, second)
		l := a.chains.linksTo[second][0]
		a.audited[l.from] = &asInput{needed: &neededBackfill{lastEnd: hour(lastRepair)}}
		wantPeriod(t, "revised", a.revisedWindows(l, changed), want)
	}
	f(hours(25, 26), 26, hours(24, 48))
	f(hours(25, 26), 73, hours(24, 96))
	f(hours(239, 241), 241, hours(216, 240))
	f(hours(240, 241), 241, engine.Gap{})
	f(engine.Gap{}, 73, engine.Gap{})
}

func TestTrustedInputs(t *testing.T) {
	f := func(confirmed engine.Gap, hasTimeField bool, want ...Trusted) {
		t.Helper()
		s := sizeOf(t, "1d", hours(24, 96))
		s.listTrusted("", &asInput{confirmed: warned.Ranges{rangeOf(confirmed)}}, hasTimeField)
		if !slices.Equal(s.report.Trusted, want) {
			t.Errorf("got %v, want %v", s.report.Trusted, want)
		}
	}
	before := func(h float64) Trusted { return Trusted{To: timeOf(hour(h))} }
	after := func(h float64) Trusted { return Trusted{From: timeOf(hour(h))} }
	f(hours(24, 96), false)
	f(hours(25, 96), false, before(25))
	f(hours(24, 95), false, after(95))
	f(hours(48, 72), false, before(48), after(72))
	f(hours(0, 24), false, Trusted{})
	f(hours(24, 96), true, before(24), after(96))
	f(hours(24, began), true, before(24))
}

// repairsAfter returns the summary of an audit of ten days, for which find notes what has been found.
func repairsAfter(t *testing.T, find func(*audit, *neededBackfill)) Summary {
	t.Helper()
	plan := planOf(t, "p", "in", "window: 1d")
	a := auditOf(hours(0, 240), plan)
	needed := a.backfillOf(plan, "in")
	needed.computed[plan] = hours(0, 240)
	find(a, needed)
	a.listBackfills()
	return a.summary
}

// day returns the window of a day in December.
func day(d float64) engine.Gap { return hours(24*(d-1), 24*d) }

func TestKindOfEachRisk(t *testing.T) {
	// These withhold the backfill, unless --allow has their code.
	withholding := map[risk]string{
		becomesNull: "", newlyRejects: "", lacksTopic: "", lacksSamples: "",
		countsStrayCopy: "repeats-missed", countsDismissed: "dismissed-readable", countsUnchecked: "duplicates-unchecked",
	}
	for found := range riskCount {
		code, withholds := withholding[found]
		for _, isAllowed := range []bool{false, true} {
			summary := repairsAfter(t, func(a *audit, needed *neededBackfill) {
				a.Allows = func(pipeline, allowed string) bool { return isAllowed && pipeline == "p" && allowed == code }
				needed.cover(day(2)).results = 1
				needed.addRisk(found, day(2), "2025-12-03")
			})
			reason := strings.ReplaceAll(risks[found].text, "{}", "2025-12-03")
			if withholds && (code == "" || !isAllowed) {
				want := "No backfill is suggested for p from 2025-12-02 to 2025-12-03, because it would make results worse. " + reason
				if len(summary.Repairs) > 0 || !slices.Equal(summary.Withheld, []string{want}) {
					t.Errorf("want %q, got %+v", want, summary)
				}
			} else if len(summary.Repairs) != 1 || !summary.Repairs[0].Review || summary.Repairs[0].Cautions[0] != reason || reason == "" {
				t.Errorf("want a review because of %q, got %+v", reason, summary)
			}
		}
	}
}

func TestNeighbouringRepairs(t *testing.T) {
	f := func(wrong []float64, risky map[float64]risk, want string) {
		t.Helper()
		summary := repairsAfter(t, func(_ *audit, needed *neededBackfill) {
			for _, d := range wrong {
				needed.cover(day(d)).results++
			}
			for d, found := range risky {
				needed.addRisk(found, day(d), "")
			}
		})
		short := strings.NewReplacer("aggrun backfill --only p --from 2025-12-", "", " --to 2025-12-", "-", " --overwrite", "")
		var got []string
		for _, repair := range summary.Repairs {
			got = append(got, short.Replace(repair.Command)+map[bool]string{true: " review"}[repair.Review])
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("the days %v with the risks %v get %q, want %q", wrong, risky, got, want)
		}
	}
	f([]float64{1, 3, 5}, nil, "01-06")
	f([]float64{1, 3, 5}, map[float64]risk{1: changedSpec}, "01-02 review, 03-06")
	f([]float64{1, 3, 5}, map[float64]risk{4: changedSpec}, "01-04, 05-06")
	f([]float64{1, 3}, map[float64]risk{1: changedSpec, 3: lowersCount}, "01-04 review")
	f([]float64{1, 3}, map[float64]risk{1: changedSpec, 2: becomesNull, 3: lowersCount}, "01-02 review, 03-04 review")
	f([]float64{1, 2, 3}, map[float64]risk{2: becomesNull}, "01-02, 03-04")
	f([]float64{2}, map[float64]risk{1: becomesNull, 3: becomesNull}, "02-03")
	f([]float64{10, 11}, nil, "10-11, 11-12 review") // The last day was not audited.
}

func TestCautionsOfARepair(t *testing.T) {
	const usual = "A backfill applies today's version of the spec and its lookup tables."
	f := func(find func(*audit, *neededBackfill), flags string, cautions ...string) {
		t.Helper()
		repairs := repairsAfter(t, func(a *audit, needed *neededBackfill) {
			needed.cover(day(2)).results = 3
			find(a, needed)
		}).Repairs
		if len(repairs) != 1 || !strings.HasSuffix(repairs[0].Command, " --overwrite"+flags) || !slices.EqualFunc(repairs[0].Cautions, cautions, strings.HasPrefix) {
			t.Errorf("got %+v, want the flags %q and the cautions %q", repairs, flags, cautions)
		}
	}
	f(func(*audit, *neededBackfill) {}, "", usual)
	f(func(a *audit, _ *neededBackfill) { a.Config.CompleteFrom = &time.Time{} }, " --complete-from earliest", usual)
	f(func(_ *audit, b *neededBackfill) { b.cover(day(3)).withdraws = true }, " --withdraw", usual, "--withdraw writes a tombstone")
	f(func(_ *audit, b *neededBackfill) { b.cannotWithdraw = true }, "", usual)
	f(func(_ *audit, b *neededBackfill) {
		b.cover(day(2)).withdraws = true
		b.cannotWithdraw = true
	}, "", usual, "Any extra results of p will stay")
	f(func(_ *audit, b *neededBackfill) { b.changedSettings = []string{"where", "aggregates", "where"} }, "",
		usual, "The workers of p run another version, which differs in aggregates, where.")
	f(func(_ *audit, b *neededBackfill) {
		b.cover(day(4)).results = 1
		b.addRisk(changedSpec, hours(0, 240), "")
	}, "", "The windows up to 2025-12-05 may have been written", "The backfill would change 4 results.", usual)
}

func TestTimesInCommands(t *testing.T) {
	berlin := planOf(t, "p", "in", "window: {size: 1d, timezone: Europe/Berlin}")
	for want, at := range map[string]int64{"2025-12-02": hour(23), "2025-12-02T01:00:00+01:00": hour(24), "earliest": stream.None} {
		if got := flagValue(berlin, at); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRowsThatARewindReplaces(t *testing.T) {
	live := &kgo.Record{}
	mark := kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("mark")}
	rewritten := &kgo.Record{Headers: []kgo.RecordHeader{mark}}
	besideUpdates := &kgo.Record{Headers: []kgo.RecordHeader{mark, {Key: records.HeaderUpdatesTopic, Value: []byte("updates")}}}
	for name, c := range map[string]struct {
		versions              published.Versions
		updates, sink, status string
		want                  bool
	}{
		"a final row":                          {published.Versions{InSink: live}, "", "out", "final", true},
		"a revised row":                        {published.Versions{InSink: live}, "", "out", "revised", false},
		"the row of another sink":              {published.Versions{InSink: live}, "", "other", "final", false},
		"a final result that the sink lacks":   {published.Versions{InUpdates: live}, "updates", "out", "final", false},
		"a revision":                           {published.Versions{InSink: live, InUpdates: rewritten}, "updates", "out", "revised", true},
		"a backfill":                           {published.Versions{InSink: rewritten}, "", "out", "revised", true},
		"a backfill beside an updates topic":   {published.Versions{InSink: rewritten}, "updates", "out", "revised", false},
		"a backfill that had an updates topic": {published.Versions{InSink: besideUpdates}, "", "out", "revised", false},
	} {
		compared := &comparison{versions: c.versions, stored: cmp.Or(c.versions.InUpdates, c.versions.InSink), sink: &sink{}, row: &row{}}
		compared.Result = &stream.Result{Sink: "out"}
		compared.sink.target.Updates = c.updates
		compared.row.Sink = []byte(c.sink)
		compared.row.Status = []byte(c.status)
		if got := rewindReplaces(compared); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestVersionsThatTheExportLacks(t *testing.T) {
	stored := &storedTable{exported: &postgres.Exported{Next: map[stream.Partition]int64{{Topic: "out"}: 5, {Topic: "updates"}: 9}}}
	for offsets, want := range map[[2]int64]bool{{4, 8}: false, {5, 8}: true, {4, 9}: true} {
		versions := published.Versions{InSink: &kgo.Record{Topic: "out", Offset: offsets[0]}, InUpdates: &kgo.Record{Topic: "updates", Offset: offsets[1]}}
		if got := stored.isBehind(versions); got != want {
			t.Errorf("at the offsets %v, got %t", offsets, got)
		}
	}
}

func TestOrderOfDifferingFields(t *testing.T) {
	c := &comparison{inKafka: []string{"total", "count"}, inTable: []string{"wave[2]", "wave[10]", "total", "least"}}
	if got, want := c.differingFields(), []string{"total", "count", "least", "wave[2]", "wave[10]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDoubtsOfTheDryRun(t *testing.T) {
	second := backfill.Suspects{Times: warned.Ranges{rangeOf(day(2))}}
	for want, doubts := range map[risk]backfill.Doubts{
		countsStrayCopy: {StrayCopies: second}, countsDismissed: {Dismissed: second}, hadRejections: {BesideUndated: second},
		hasUncomparedIDs: {HasUncomparedIDs: true},
	} {
		needed := &neededBackfill{}
		sizeOf(t, "1d", day(2)).assessDoubts(needed, doubts)
		for found := range riskCount {
			if needed.has(found, day(2)) != (found == want) || needed.has(found, day(3)) {
				t.Errorf("with %+v, the windows of this risk are %v: %s", doubts, needed.risks[found], risks[found].text)
			}
		}
	}
}

func TestPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &audit{patience: 10 * time.Second}
		for doneAfter, want := range map[time.Duration]time.Duration{0: 0, 3 * time.Second: 3 * time.Second, time.Minute: 10 * time.Second} {
			start := time.Now()
			err := a.await(t.Context(), func(context.Context) (bool, error) { return time.Since(start) >= doneAfter, nil })
			if err != nil || time.Since(start) != want {
				t.Errorf("the audit has waited for %v with the error %v, want %v", time.Since(start), err, want)
			}
		}
		if err := a.await(t.Context(), func(context.Context) (bool, error) { return false, io.EOF }); !errors.Is(err, io.EOF) {
			t.Errorf("got the error %v", err)
		}
	})
}

func TestPlainLinks(t *testing.T) {
	f := func(want bool, plans ...*planner.Plan) {
		t.Helper()
		links := findChains(plans, timeOf(hour(began))).linksTo[plans[1]]
		if len(links) == 0 || slices.ContainsFunc(links, func(l link) bool { return l.isPlain != want }) {
			t.Errorf("got the links %+v, want that plain is %t", links, want)
		}
	}
	hourly := planOf(t, "first", "in", "window: 1h")
	daily := planOf(t, "second", "first", "window: 1d")
	otherWriter := testkit.Parsed(t, "pipelines: {other: {source: {topics: more, format: json}, window: 1h, operations: max, sink: first}}")
	f(true, hourly, daily)
	f(false, hourly, daily, otherWriter)
	f(false, planOf(t, "third", "second", "window: 1d"), daily, hourly) // A writer follows its reader only in a cycle.
	f(false, planOf(t, "first", "in", "window: 5h"), daily)
	f(false, hourly, planOf(t, "second", "first, time: window_end", "window: 1d"))
}
