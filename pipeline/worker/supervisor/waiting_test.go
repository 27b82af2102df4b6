package supervisor_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file tests a spec without grace and idle: that a run with --until-end counts unsorted history, and that the
// default wait gives way to limits.

// historyDay is the day of which the devices have records. It is recent enough for the retention of the sinks.
var historyDay = time.Date(2026, 5, 30, 0, 0, 0, 0, time.UTC)

// Each device has a record every 20 s in the first half of each hour, so it has 24 sessions.
const (
	historyStep    = 20 * time.Second
	recordsPerHour = int64(30 * time.Minute / historyStep)
)

// historyWindows has the settings for each kind of window. All of them have one result for each device and hour.
var historyWindows = map[string]string{
	"clock":    "window: {size: 1h%s}",
	"rollup":   "window: {size: 1h%s}, rollups: [6h]",
	"sessions": "window: {session: 5m, max: 1h%s}",
	"spans":    "window: {from: reports, start: {field: from, unit: s}, end: {field: to, unit: s}, wait: 2h%s}",
}

// historySpec returns a spec for one of historyWindows. more has further settings of the window, after a comma.
func historySpec(kind, more string) string {
	sink := "out"
	if kind == "rollup" {
		sink = "out-{size}"
	}
	return fmt.Sprintf("pipelines: {p: {source: {topics: in, format: json, time: {field: t, unit: s}}, group_by: id, "+
		"aggregates: {total: sum(x)}, sink: {topic: '%s', partitions: 1}, %s}}", sink, fmt.Sprintf(historyWindows[kind], more))
}

func historySinks(kind string) []string {
	if kind == "rollup" {
		return []string{"out-1h", "out-6h"}
	}
	return []string{"out"}
}

// newHistory returns a world in which each hour of historyDay is declared as a span, and that has no readings yet.
func newHistory(t *testing.T) *world.World {
	w := world.New(t, 1, map[string]int32{"in": 1, "reports": 1})
	for hour := range time.Duration(24) {
		from := historyDay.Add(hour * time.Hour)
		to := from.Add(time.Hour)
		w.PutTexts("reports", 0, to, fmt.Sprintf(`{"from":%d,"to":%d}`, from.Unix(), to.Unix()))
	}
	return w
}

func historyRecord(device string, at time.Time) *kgo.Record {
	return &kgo.Record{Topic: "in", Value: fmt.Appendf(nil, `{"id":%q,"x":1,"t":%d}`, device, at.Unix())}
}

func produceAll(w *world.World, records ...*kgo.Record) {
	w.T.Helper()
	if err := w.Client.ProduceSync(w.T.Context(), records...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

// loadDevices writes the whole day of one device after another.
func loadDevices(w *world.World, devices ...string) {
	w.T.Helper()
	var records []*kgo.Record
	for _, device := range devices {
		for at := historyDay; at.Before(historyDay.Add(world.Day)); at = at.Add(historyStep) {
			if at.Minute() < 30 {
				records = append(records, historyRecord(device, at))
			}
		}
	}
	produceAll(w, records...)
}

// countsIn returns the number of results in the table of a sink, and the sum of their counts.
func countsIn(w *world.World, sink string) (results int, records int64) {
	table := map[world.Row]int64{}
	for _, u := range w.Upserts(sink) {
		table[u.Row] = u.Count
		if u.IsWithdrawal {
			delete(table, u.Row)
		}
	}
	for _, count := range table {
		records += count
	}
	return len(table), records
}

func wantCountsIn(w *world.World, sink string, wantResults int, wantRecords int64) {
	w.T.Helper()
	if results, records := countsIn(w, sink); results != wantResults || records != wantRecords {
		w.T.Errorf("%s has %d results of %d records, want %d of %d", sink, results, records, wantResults, wantRecords)
	}
}

// runUntilEnd runs a spec without --close-open. Unlike program.RunWith, it returns the error about late records too.
func runUntilEnd(w *world.World, text string) error {
	p := program.Launch(w, func(c *kafka.Config) { c.UntilEnd = true }, testkit.Parsed(w.T, text))
	return <-p.Done
}

func TestUntilEndCountsUnsortedHistory(t *testing.T) {
	for kind := range historyWindows {
		t.Run(kind, world.Virtually(func(t *testing.T) {
			text := historySpec(kind, "")
			sinks := historySinks(kind)
			loaded := func() *world.World {
				w := newHistory(t)
				loadDevices(w, "a", "b", "c")
				return w
			}

			closed := loaded()
			program.MustRun(closed, text)
			wantCountsIn(closed, sinks[0], 3*24, 3*24*recordsPerHour)

			// Without --close-open, the last window of each size stays open until a later run closes it.
			open := loaded()
			must(open, runUntilEnd(open, text))
			wantCountsIn(open, sinks[0], 3*23, 3*23*recordsPerHour)
			if kind == "rollup" {
				wantCountsIn(open, "out-6h", 3*3, 3*18*recordsPerHour)
			}
			program.MustRun(open, text)

			backfilled := loaded()
			program.MustBackfill(backfilled, text, backfill.Request{From: historyDay, To: historyDay.Add(world.Day)})
			for _, sink := range sinks {
				want := backfilled.Texts(sink)
				closed.WantTexts(sink, want...)
				open.WantTexts(sink, want...)
			}
		}))
	}
}

// backfillIn returns the request of the backfill that an error advises.
func backfillIn(t *testing.T, err error) backfill.Request {
	t.Helper()
	found := regexp.MustCompile("`aggrun backfill .*--from (\\S+) --to (\\S+) --overwrite`").FindStringSubmatch(fmt.Sprint(err))
	if found == nil {
		t.Fatalf("got %v, want an error with a backfill", err)
	}
	from, errOfFrom := time.Parse(time.RFC3339, found[1])
	to, errOfTo := time.Parse(time.RFC3339, found[2])
	if errOfFrom != nil || errOfTo != nil {
		t.Fatalf("the bounds cannot be read: %v", err)
	}
	return backfill.Request{From: from, To: to, Mode: backfill.Overwrite}
}

func TestASecondStageRunsAfterTheFirstHasDroppedALateRecord(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		first := historySpec("clock", "")
		const second = "pipelines: {days: {source: {topics: out, format: json}, window: 1d, aggregates: {total: sum(total)}, sink: days}}"
		w := newHistory(t)
		loadDevices(w, "a")
		program.MustRun(w, first)
		produceAll(w, historyRecord("a", historyDay.Add(time.Minute)))

		toTheEnd := func(c *kafka.Config) {
			c.UntilEnd = true
			c.CloseOpen = true
			c.OnStop = supervisor.OnStopExit
		}
		backfillIn(t, <-program.Launch(w, toTheEnd, testkit.Parsed(t, first), testkit.Parsed(t, second)).Done)
		wantCountsIn(w, "days", 1, 24)
	})(t)
}

func TestUntilEndMeetsARecordOfAWrittenWindow(t *testing.T) {
	// secondRun has a record of a written window, between two that should close the day's last window.
	secondRun := func(t *testing.T, text string) (*world.World, error) {
		w := newHistory(t)
		loadDevices(w, "a")
		program.MustRun(w, text, program.KeepOpen)
		nextDay := historyDay.Add(world.Day + 10*time.Minute)
		produceAll(w, historyRecord("a", nextDay), historyRecord("a", historyDay.Add(10*time.Hour+time.Minute)),
			historyRecord("a", nextDay.Add(time.Second)))
		return w, runUntilEnd(w, text)
	}
	for kind := range historyWindows {
		sink := historySinks(kind)[0]
		t.Run(kind, world.Virtually(func(t *testing.T) {
			text := historySpec(kind, "")
			w, err := secondRun(t, text)
			wantCountsIn(w, sink, 24, 24*recordsPerHour)
			if !strings.Contains(fmt.Sprint(err), "1 record came too late") {
				t.Errorf("got %v", err)
			}

			program.MustBackfill(w, text, backfillIn(t, err))
			wantCountsIn(w, sink, 24, 24*recordsPerHour+1)
			if kind == "rollup" {
				wantCountsIn(w, "out-6h", 4, 24*recordsPerHour+1)
			}
			must(w, runUntilEnd(w, text)) // The record fails only the run that has read it.
		}))
		t.Run(kind+" with grace", world.Virtually(func(t *testing.T) {
			w, err := secondRun(t, historySpec(kind, ", grace: 1s"))
			wantCountsIn(w, sink, 24, 24*recordsPerHour)
			if err != nil {
				t.Error(err)
			}
		}))
	}
}

// tenSeconds is a spec with windows of ten seconds. Its verb takes further settings.
const tenSeconds = "pipelines: {p: {source: {topics: in, format: json}, window: 10s, aggregates: {total: sum(x)}, sink: {topic: out, partitions: 1}%s}}"

// sendFor writes a record in every second.
func sendFor(w *world.World, length time.Duration) {
	for range length / time.Second {
		w.PutOne("in", time.Now())
		time.Sleep(time.Second)
	}
}

// wantWholeWindows checks that the sink has exactly some number of results, each with the records of ten seconds.
func wantWholeWindows(w *world.World, n int) {
	w.T.Helper()
	w.WantCounts("out", slices.Repeat([]int64{10}, n)...)
	if got := len(w.Upserts("out")); got != n {
		w.T.Errorf("%d results were written, want %d", got, n)
	}
}

func TestDefaultWaitGivesWayToRetention(t *testing.T) {
	f := func(retention time.Duration, wantResults int, wantProblem string) {
		t.Run(retention.String(), world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("in", map[string]string{"retention.ms": fmt.Sprint(retention.Milliseconds())})
			p := program.LaunchSpec(w, fmt.Sprintf(tenSeconds, ""))
			sendFor(w, 34*time.Second)
			wantWholeWindows(w, wantResults)
			if got := p.ProblemsOf("p"); !regexp.MustCompile(wantProblem).MatchString(got) {
				t.Errorf("got the problems %q, want %s", got, wantProblem)
			}
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
		}))
	}
	const shortened = `^wait-shortened: .*retention.*as early as 1s after.*retention.ms=520000.*\n$`
	f(44*time.Second, 3, shortened) // 4 x (10s + 1s) is the least with which the pipeline starts.
	f(519*time.Second, 3, shortened)
	f(520*time.Second, 0, `^$`) // The retention that the problem asks for gives the whole wait.
}

// The whole wait would keep 130 records open, and the least one 11.
func TestDefaultWaitGivesWayToMaxReplay(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"in": 1})
		text := fmt.Sprintf(tenSeconds, ", max_replay: 15")
		var sent time.Duration
		for _, length := range []time.Duration{67 * time.Second, 71 * time.Second, 49 * time.Second} {
			p := program.LaunchSpec(w, text)
			sendFor(w, length)
			sent += length
			if got := p.ProblemsOf("p"); !regexp.MustCompile(`^wait-shortened: .*max_replay \(15\).*\n$`).MatchString(got) {
				t.Errorf("after %v, the problems are %q", sent, got)
			}
			if err := p.Stop(); err != nil {
				t.Fatalf("after %v: %v", sent, err)
			}
			wantWholeWindows(w, int(sent/(10*time.Second)))
		}
	})
}
