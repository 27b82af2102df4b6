package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format/records"
)

// These tests finish a month that depends on everything that a release stores beside its open windows: the state
// of counters, the rows that unique remembers, and the marks of late records. Each file in testdata/released/updates
// has a cluster on which a release has worked until the morning of 15 February 2024, and the records of the rest of
// the month. releasedupdatesrecord_test.go writes such a file, and describes the records.
//
// The first records of each source are deleted before the new release starts, so it can only get the right results
// from the stored state.

// updatesPipelines are the pipelines of the recorded files.
//
//   - energy has counters and unique. It cannot have updates.revise too, which is refused together with counters.
//   - sales has unique and revisions. updates.revise is compared with the clock, so it has to reach back to 2024.
//   - site and site-reversed have the same two sources in both orders. So one of them notices if a later release
//     identifies the state of a source by another order than that of the spec.
const updatesPipelines = `
pipelines:
  energy:
    source: {topics: meters, format: json, unique: {by: [meter, $time], within: 1d}}
    group_by: meter
    window: 1d
    rollups: 1mo
    baseline: zero
    aggregates: {total: sum(v), used: increase(kwh), by_day: "increase_if(gas, hour($time) < 12)"}
    sink: {topic: energy, format: avro}
  sales:
    source: {topics: tills, format: json, unique: [meter, $time]}
    group_by: meter
    window: 1d
    rollups: 1mo
    aggregates: {total: sum(v)}
    updates: {every: 1m, revise: 36500d}
    sink: {topic: sales, format: avro}
  site:
    sources:
      - &meters {topics: meters, format: json, unique: {by: [meter, $time], within: 1d}}
      - &weather {topics: weather, format: json, where: celsius > -50}
    group_by: meter
    window: 1mo
    baseline: zero
    aggregates: &site {total: sum(v), used: increase(kwh), degrees: sum(celsius)}
    sink: site
  site-reversed: {sources: [*weather, *meters], group_by: meter, window: 1mo, baseline: zero, aggregates: *site, sink: site-reversed}
`

var (
	// updatesRetentions are those of the sources. A source has to keep its records for unique.within, which is at
	// least updates.revise. With 8 days more, the days of sales are read again, and only its month needs snapshots.
	updatesRetentions = map[string]time.Duration{"meters": 2 * oneDay, "weather": 2 * oneDay, "tills": (36500 + 8) * oneDay}
	updatesSinks      = []string{"energy", "energy-1mo", "sales", "sales-1mo", "sales-updates", "sales-1mo-updates", "site", "site-reversed"}
	updatesGroups     = []string{"group.energy", "group.sales", "group.site", "group.site-reversed"}

	// backfillOfSales repairs the sink's results of 9 February, for which a record came late.
	backfillOfSales = []string{"backfill", "--only", "sales", "--from", "2024-02-09", "--to", "2024-02-10", "--overwrite"}
)

func TestReleasedUpdates(t *testing.T) {
	t.Parallel()
	if *recordAs != "" {
		recordUpdates(t, filepath.Join("testdata/released/updates", *recordAs+".jsonl"))
	}
	files, err := filepath.Glob("testdata/released/updates/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := updatesStage(t)
			s.load(file)
			meters := withGrowth(s.uniqueRows("meters"))
			weather := slices.DeleteFunc(s.uniqueRows("weather"), func(r sourceRow) bool { return r.values["degrees"] <= -50 })
			tills := s.uniqueRows("tills")
			revisedBefore := s.revisedResults()

			s.removeCommitted("group.site")
			s.removeOlderThan("tills", onFebruary(7))
			path := s.spec(updatesPipelines)
			s.must("run", "-f", path, "--until-end", "--close-open")

			s.checkTotals("energy", s.records("energy"), totalsOf(meters, dayOf, "total", "used", "by_day"))
			s.checkTotals("energy-1mo", s.records("energy-1mo"), totalsOf(meters, monthOf, "total", "used", "by_day"))
			site := totalsOf(slices.Concat(meters, weather), monthOf, "total", "used", "degrees")
			s.checkTotals("site", s.records("site"), site)
			s.checkTotals("site-reversed", s.records("site-reversed"), site)
			s.checkSales(tills)
			s.checkPendingRevisions(revisedBefore)
			s.checkBackfillIsDone(path, filepath.Base(file) == "0.4.0.jsonl")
		})
	}
}

// updatesStage returns a stage with the topics of updatesPipelines.
func updatesStage(t *testing.T) *stage {
	t.Helper()
	retentions := map[string]string{}
	for topic, retention := range updatesRetentions {
		retentions[topic] = strconv.FormatInt(retention.Milliseconds(), 10)
	}
	s := stageIn(t, folderWithSources(t, retentions))
	for _, topic := range updatesOutputs() {
		s.CreateTopic(t, topic, 1)
	}
	return s
}

// updatesOutputs returns all topics that updatesPipelines write.
func updatesOutputs() []string {
	topics := slices.Clone(updatesSinks)
	for _, group := range updatesGroups {
		topics = append(topics, "aggrun-state."+group)
	}
	return topics
}

func onFebruary(day int) time.Time { return february.AddDate(0, 0, day-1) }

// removeOlderThan does what retention would: it removes the records of a topic up to the first one at or after a time.
func (s *stage) removeOlderThan(topic string, at time.Time) {
	s.t.Helper()
	first := kadm.Offsets{}
	for _, r := range s.records(topic) {
		_, found := first.Lookup(topic, r.Partition)
		if !found && !r.Timestamp.Before(at) {
			first.AddOffset(topic, r.Partition, r.Offset, -1)
		}
	}
	removed, err := s.admin.DeleteRecords(s.context(), first)
	if err != nil || removed.Error() != nil || len(removed) == 0 {
		s.t.Fatal(err, removed)
	}
}

// checkSales checks the results of the pipeline with revisions. Its sink of days lacks the late records, but the
// month was still open for them, and the last version of each result in the updates topics has them all.
func (s *stage) checkSales(tills []sourceRow) {
	s.t.Helper()
	inTime := slices.DeleteFunc(slices.Clone(tills), func(r sourceRow) bool { return r.late })
	live := slices.DeleteFunc(s.records("sales"), func(r *kgo.Record) bool { return records.BackfillMark(r) != nil })
	s.checkTotals("sales", live, totalsOf(inTime, dayOf, "total"))
	s.checkTotals("sales-1mo", s.records("sales-1mo"), totalsOf(tills, monthOf, "total"))
	s.checkTotals("sales-updates", s.lastVersions("sales-updates"), totalsOf(tills, dayOf, "total"))
	s.checkTotals("sales-1mo-updates", s.lastVersions("sales-1mo-updates"), totalsOf(tills, monthOf, "total"))
}

// checkPendingRevisions checks that the release had left two revisions pending, and that only these were written.
// The marks also cover the days between them and the other till, whose stored digests say that they are unchanged.
func (s *stage) checkPendingRevisions(before []string) {
	s.t.Helper()
	if !slices.Equal(before, []string{"2024-02-09 a"}) {
		s.t.Errorf("the results %q were revised at the start, want only the one of 9 February", before)
	}
	got := s.revisedResults()
	want := []string{"2024-02-09 a", "2024-02-11 a", "2024-02-13 b"}
	if !slices.Equal(got, want) {
		s.t.Errorf("the results %q were revised, want %q", got, want)
	}
}

// revisedResults returns the day and the till of each revised result, sorted.
func (s *stage) revisedResults() (revised []string) {
	s.t.Helper()
	for _, r := range s.records("sales-updates") {
		fields := s.stateFields(s.SinkRegistry, r)
		if fields["window_status"] == "revised" {
			revised = append(revised, fmt.Sprintf("%s %s", r.Timestamp.UTC().Format(time.DateOnly), fields["meter"]))
		}
	}
	slices.Sort(revised)
	return revised
}

// checkBackfillIsDone repeats the backfill that the release has run. Version 0.5.0 corrected the rules of unique, so
// the results of 0.4.0 are replaced once. After that, their headers have to say that nothing is left to write.
func (s *stage) checkBackfillIsDone(path string, corrected bool) {
	s.t.Helper()
	if corrected {
		o := s.must(slices.Concat(backfillOfSales, []string{"-f", path})...)
		if !strings.Contains(o.stdout, "(replacing 2)") {
			s.t.Errorf("the backfill has not replaced the 2 results of the earlier rules\n%s", o.stdout)
		}
	}
	before := len(s.records("sales"))
	o := s.must(slices.Concat(backfillOfSales, []string{"-f", path})...)
	written := len(s.records("sales")) - before
	if written != 0 || !strings.Contains(o.stdout, "2 already present") {
		s.t.Errorf("the repeated backfill has written %d results, want none, and 2 that were there\n%s", written, o.stdout)
	}
}

// sourceRow is a record of a source, with what it adds to the results of its windows.
type sourceRow struct {
	meter  string
	at     time.Time
	late   bool               // it came after a record of a later day, which has closed its own day
	values map[string]float64 // by the name of the aggregate; kwh and gas are the readings of the counters
}

// uniqueRows returns the records of a topic without duplicates. Those of each partition are in the order of their offsets.
func (s *stage) uniqueRows(topic string) (rows []sourceRow) {
	s.t.Helper()
	latestDay := map[int32]time.Time{}
	for _, r := range s.records(topic) {
		var x struct {
			Meter                string
			V, KWh, Gas, Celsius float64
		}
		if err := json.Unmarshal(r.Value, &x); err != nil {
			s.t.Fatal(err)
		}
		at := r.Timestamp.UTC()
		isDuplicate := slices.ContainsFunc(rows, func(earlier sourceRow) bool { return earlier.meter == x.Meter && earlier.at.Equal(at) })
		if isDuplicate {
			continue
		}
		late := at.Before(latestDay[r.Partition])
		if !late {
			latestDay[r.Partition] = at.Truncate(oneDay)
		}
		rows = append(rows, sourceRow{x.Meter, at, late, map[string]float64{"total": x.V, "degrees": x.Celsius, "kwh": x.KWh, "gas": x.Gas}})
	}
	return rows
}

// withGrowth adds to each row how much its meter has really counted since the row before it. The meters never
// restart, so a reading of 0 kWh is a glitch. Those that were there in January begin with a baseline, and later ones at 0.
func withGrowth(rows []sourceRow) []sourceRow {
	previous := map[string]sourceRow{}
	for _, r := range rows {
		before, known := previous[r.meter]
		previous[r.meter] = r
		if !known && r.at.Before(february) {
			continue
		}
		if r.values["kwh"] == 0 {
			r.values["kwh"] = before.values["kwh"]
		}
		r.values["used"] = r.values["kwh"] - before.values["kwh"]
		if before.at.Hour() < 12 {
			r.values["by_day"] = r.values["gas"] - before.values["gas"]
		}
	}
	return rows
}

// resultKey identifies a result by its meter and the middle of its window, in seconds since the epoch.
type resultKey struct {
	meter  string
	middle int64
}

func (k resultKey) String() string {
	return k.meter + " at " + time.Unix(k.middle, 0).UTC().Format(time.DateTime)
}

func dayOf(at time.Time) (start, end time.Time) {
	start = at.Truncate(oneDay)
	return start, start.Add(oneDay)
}

func monthOf(at time.Time) (start, end time.Time) {
	start = time.Date(at.Year(), at.Month(), 1, 0, 0, 0, 0, time.UTC)
	return start, start.AddDate(0, 1, 0)
}

// totalsOf counts the rows of each meter and window, and adds up the named values.
func totalsOf(rows []sourceRow, windowOf func(time.Time) (start, end time.Time), names ...string) map[resultKey]map[string]float64 {
	totals := map[resultKey]map[string]float64{}
	for _, r := range rows {
		start, end := windowOf(r.at)
		key := resultKey{r.meter, (start.Unix() + end.Unix()) / 2}
		if totals[key] == nil {
			totals[key] = map[string]float64{}
		}
		totals[key]["count"]++
		for _, name := range names {
			totals[key][name] += r.values[name]
		}
	}
	return totals
}

// decodeResult returns the key and the fields of a result.
func (s *stage) decodeResult(r *kgo.Record) (resultKey, map[string]any) {
	s.t.Helper()
	fields := s.stateFields(s.SinkRegistry, r)
	middle, _ := number(fields["time"])
	return resultKey{fmt.Sprint(fields["meter"]), int64(middle)}, fields
}

// lastVersions returns the last record of each result in an updates topic.
func (s *stage) lastVersions(topic string) []*kgo.Record {
	s.t.Helper()
	last := map[resultKey]*kgo.Record{}
	for _, r := range s.records(topic) {
		key, _ := s.decodeResult(r)
		last[key] = r
	}
	return slices.Collect(maps.Values(last))
}

// checkTotals checks that there is exactly one result for each key of want, with its values.
func (s *stage) checkTotals(topic string, results []*kgo.Record, want map[resultKey]map[string]float64) {
	s.t.Helper()
	missing := maps.Clone(want)
	for _, r := range results {
		key, fields := s.decodeResult(r)
		if missing[key] == nil {
			s.t.Errorf("%s: %v should not be there, or not again", topic, key)
		}
		for name, value := range missing[key] {
			got, isNumber := number(fields[name])
			if !isNumber || got != value {
				s.t.Errorf("%s: %v: %s is %v, want %v", topic, key, name, fields[name], value)
			}
		}
		delete(missing, key)
	}
	for key := range missing {
		s.t.Errorf("%s: %v is missing", topic, key)
	}
}
