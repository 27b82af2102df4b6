package backfill_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// TestRandomQueries plays lookups, having and top with all that reads a sink back: --resume-from-sink, the start of a
// rollup, and backfills with --only-missing and --overwrite. Between the runs of a worker, an operator changes
// thresholds, tables and sink.time, and late records arrive. querymodel_test.go computes the right results.
// AGGRUN_SEEDS is the number of schedules, and AGGRUN_FIRST_SEED the first of them.
func TestRandomQueries(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("AGGRUN_FIRST_SEED"))
	count := testsize.Seeds(1, 40)
	events := newScheduleEvents(t, count)
	seeds := []int{
		22, // --only-missing added a site whose records an earlier table had counted elsewhere.
		72, // Few schedules get into that situation, and this one does.
	}
	for i := range count {
		seeds = append(seeds, first+i)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), world.Virtually(func(t *testing.T) {
			q := &queries{
				World:      world.New(t, 1, map[string]int32{"in": 2}),
				queryModel: newQueryModel(rand.New(rand.NewPCG(uint64(seed), 57)), events),
				folder:     t.TempDir(),
			}
			q.addSink("out", time.Hour, q.began)
			time.Sleep(20 * time.Minute) // Each run of the worker is in the middle of a window.
			for turn := 0; turn < 8 && !t.Failed(); turn++ {
				q.turn(turn == 0)
			}
			if t.Failed() {
				t.Log(strings.Join(q.story, "\n"))
			}
		}))
	}
}

// queries is one schedule.
type queries struct {
	*world.World
	*queryModel
	folder string // has the tables
	sinks  []*querySink
	story  []string // is printed if the schedule fails

	// uncertainThrough is the latest time at which a live window with windows-uncertain may start.
	uncertainThrough time.Time
}

// querySink is what the judge knows of the sink of one window size.
type querySink struct {
	topic   string
	size    time.Duration
	closed  time.Time                   // the end of the last window that the live pipeline has decided
	judged  int                         // the number of records that have been read
	table   map[world.Row]queryResult   // as a database has it
	records map[world.Row][]queryRecord // those that each result was computed from
}

func (q *queries) addSink(topic string, size time.Duration, closed time.Time) {
	q.sinks = append(q.sinks, &querySink{
		topic: topic, size: size, closed: closed.Truncate(size), table: map[world.Row]queryResult{}, records: map[world.Row][]queryRecord{},
	})
}

// turn lets one to three hours pass, runs the worker, and may run a backfill.
func (q *queries) turn(isFirst bool) {
	until := time.Now().Truncate(time.Hour).Add(time.Duration(1+q.IntN(3))*time.Hour + 20*time.Minute)
	for time.Now().Before(until) {
		q.write(q.IntN(queryDevices), time.Now())
		time.Sleep(time.Duration(1+q.IntN(8)) * time.Minute)
	}
	q.write(0, time.Now())
	q.write(1, time.Now())
	oldText := q.text(q.T, q.folder)
	resumes := !isFirst && q.IntN(3) == 0
	if !isFirst {
		q.change()
		for range q.IntN(6) {
			q.write(q.IntN(queryDevices), q.between(q.began, q.sinks[0].closed))
		}
	}
	if !q.rollup && q.IntN(6) == 0 {
		q.rollup = true
		q.addSink("out-2h", 2*time.Hour, q.sinks[0].closed)
	}
	isChanged := q.text(q.T, q.folder) != oldText
	switch {
	case q.queryModel.counts && (resumes || isChanged): // The series may start over, which can show for max_gap.
		q.uncertainThrough = time.Now().Add(62 * 24 * time.Hour)
	case resumes:
		q.uncertainThrough = time.Now()
	}
	q.runWorker(resumes)
	if q.IntN(3) > 0 && !q.T.Failed() {
		q.runBackfill(q.IntN(2) == 0)
	}
}

func (q *queries) write(device int, at time.Time) {
	q.PutTexts("in", int32(device%2), at, q.newRecord(device, at))
}

// runWorker expects exactly the results of the windows that have ended since the last run. After a resume, these are
// all windows after the last result of a sink, because nothing shows that the others were decided.
func (q *queries) runWorker(resumes bool) {
	if resumes {
		loseOffsets(q.World)
	}
	text := q.text(q.T, q.folder)
	log := program.MustRun(q.World, text, func(c *kafka.Config) {
		c.CloseOpen = false
		c.FromSink = resumes
	})
	q.story = append(q.story, fmt.Sprint("run at ", time.Now(), ", resuming: ", resumes), text, log)
	for _, s := range q.sinks {
		from := s.closed
		if resumes {
			from = s.lastEnd(q.began)
		}
		q.events.note("a resume", resumes)
		q.events.note("a resume after windows without results", from.Before(s.closed))
		s.closed = time.Now().Truncate(s.size).UTC()
		want := map[world.Row]queryResult{}
		for start := from; start.Before(s.closed); start = start.Add(s.size) {
			maps.Copy(want, q.choose(q.groupsOf(start, s.size)))
		}
		got := q.news(s)
		q.compare("a run of "+s.topic, q.comparable(got), q.comparable(want))
		for _, r := range got {
			if r.Used != 0 {
				q.events.allowances.Use(allowance.CounterAfterLateReading)
			}
		}
		maps.Copy(s.table, got)
	}
}

// comparable leaves out of live results what depends on the late records of earlier windows, which only a backfill
// sees. It also leaves out windows-uncertain where that has a cause.
func (q *queries) comparable(results map[world.Row]queryResult) map[world.Row]queryResult {
	plain := map[world.Row]queryResult{}
	for id, r := range results {
		r.Used = 0
		if !id.Start.After(q.uncertainThrough) {
			r.Warnings &^= stream.WindowsUncertain
		}
		plain[id] = r
	}
	return plain
}

func (s *querySink) lastEnd(end time.Time) time.Time {
	for id := range s.table {
		if id.End.After(end) {
			end = id.End
		}
	}
	return end
}

func (q *queries) runBackfill(overwrites bool) {
	request := backfill.Request{From: q.between(q.began, q.sinks[0].closed).Truncate(time.Hour), Mode: backfill.OnlyMissing}
	if overwrites {
		request.Mode = backfill.Overwrite
	}
	_, log, err := program.Backfill(q.World, q.text(q.T, q.folder), request)
	q.story = append(q.story, fmt.Sprint("backfill from ", request.From, ", overwriting: ", overwrites), log)
	if err != nil {
		q.T.Error(err)
	}
	hasStale := false
	for _, s := range q.sinks {
		news := q.news(s)
		for start := s.closed.Add(-s.size); !start.Before(request.From); start = start.Add(-s.size) {
			got := resultsAt(news, start)
			if overwrites {
				hasStale = q.judgeOverwrite(s, start, got) || hasStale
			} else {
				q.judgeOnlyMissing(s, start, got, log)
			}
			maps.Copy(s.table, got)
			maps.DeleteFunc(news, func(id world.Row, _ queryResult) bool { return id.Start.Equal(start) })
		}
		q.compare("a backfill outside its range", news, nil)
	}
	q.events.note("--overwrite with results that no longer qualify", hasStale)
	if overwrites && hasStale != strings.Contains(log, "remove them from downstream systems yourself") {
		q.T.Errorf("the sinks have results that the spec does not give: %t, but the log says otherwise", hasStale)
	}

	if _, _, err := program.Backfill(q.World, q.text(q.T, q.folder), request); err != nil {
		q.T.Error(err)
	}
	for _, s := range q.sinks {
		q.compare("a second backfill of "+s.topic, q.news(s), nil)
	}
}

// judgeOverwrite checks that a database has all results of a window afterwards. It reports whether others remain.
func (q *queries) judgeOverwrite(s *querySink, start time.Time, got map[world.Row]queryResult) (hasStale bool) {
	want := q.choose(q.groupsOf(start, s.size))
	for id, old := range resultsAt(s.table, start) {
		right, qualifies := want[id]
		hasStale = hasStale || !qualifies
		q.events.note("--overwrite that corrects a result", qualifies && old != right)
		q.events.note("--overwrite that clears lookup-misses", qualifies && old.Warnings.Has(stream.LookupMisses) && right.Warnings == 0)
		if _, written := got[id]; !written && old == right {
			delete(want, id)
		}
	}
	q.compare("--overwrite of "+s.topic, got, want)
	return hasStale
}

// judgeOnlyMissing checks that a window gets the results that it lacks. With top, it must have none at all.
func (q *queries) judgeOnlyMissing(s *querySink, start time.Time, got map[world.Row]queryResult, log string) {
	want := q.choose(q.groupsOf(start, s.size))
	old := resultsAt(s.table, start)
	lostGroup := false
	var counted []queryRecord
	for id := range old {
		lostGroup = lostGroup || want[id].Count == 0
		counted = append(counted, s.records[id]...)
		delete(want, id)
	}
	for id := range want {
		countsTwice := slices.ContainsFunc(q.recordsOf(id), func(r queryRecord) bool { return slices.Contains(counted, r) })
		q.events.note("--only-missing after a table has moved records to a new group", countsTwice)
		if _, written := got[id]; written && countsTwice {
			q.T.Errorf("--only-missing has added %s at %v, whose records are in another result already", id.Key, start)
		}
	}
	isPartial := len(old) > 0 && len(want) > 0
	q.events.note("--only-missing that fills a window without results", len(old) == 0 && len(got) > 0)
	q.events.note("--only-missing that adds to a window", len(old) > 0 && len(got) > 0)
	q.events.note("--only-missing that must not add to a ranking", isPartial && q.top > 0)
	// The sink does not show which records a result has, so a warning may name windows that were in no danger.
	refused := (lostGroup || q.bySite && len(old) > 0) && len(got) == 0 && strings.Contains(log, "twice")
	if isPartial && q.top > 0 || refused {
		want = nil
	}
	q.compare("--only-missing of "+s.topic, got, want)
}

func resultsAt(results map[world.Row]queryResult, start time.Time) map[world.Row]queryResult {
	window := maps.Clone(results)
	maps.DeleteFunc(window, func(id world.Row, _ queryResult) bool { return !id.Start.Equal(start) })
	return window
}

func (q *queries) compare(what string, got, want map[world.Row]queryResult) {
	either := maps.Clone(got)
	maps.Copy(either, want)
	for id := range either {
		if got[id] != want[id] {
			q.T.Errorf("%s has a wrong result for %s at %v: %+v, want %+v", what, id.Key, id.Start, got[id], want[id])
		}
	}
}

// news returns the results that a sink has got since the last call.
func (q *queries) news(s *querySink) map[world.Row]queryResult {
	all := q.InOrder(s.topic)
	news := map[world.Row]queryResult{}
	for _, r := range all[s.judged:] {
		var result queryResult
		if err := json.Unmarshal(r.Value, &result); err != nil {
			q.T.Fatal(err)
		}
		start := r.Timestamp.Add(-s.size / 2).UTC()
		id := world.Row{Start: start, End: start.Add(s.size), Key: string(r.Key)}
		if _, twice := news[id]; twice {
			q.T.Errorf("%v is written twice", id)
		}
		result.Warnings = world.WarningsIn(r)
		q.events.falseAlarms.Note(1, result.Warnings, !q.hasMiss(start, s.size))
		news[id] = result
		s.records[id] = q.recordsOf(id)
	}
	s.judged = len(all)
	return news
}
