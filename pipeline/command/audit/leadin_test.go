package audit_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/commandtest"
)

// This file checks that counters and gauges continue from their last samples before the start of a pipeline.

// meterStage returns a stage with the empty topics in and all, and a spec that reads the first.
func meterStage(t *testing.T) *auditStage {
	s := &auditStage{Stage: commandtest.New(t), name: "p", settings: map[string]string{}, paths: map[string]string{}}
	s.set(auditedSource(""), auditedSink(""), "window: 1d", "idle: off", "group_by: g")
	s.CreateTopic(t, "in", 3)
	s.CreateTopic(t, "all", 3)
	return s
}

func TestEndToEndMeterThatStartsOnItsSecondDay(t *testing.T) {
	s := meterStage(t)
	var readings []*kgo.Record
	for hour := range 4*24 + 1 {
		readings = append(readings, s.event(december(1, hour).Add(30*time.Minute), "a", 100+2*hour))
	}
	s.Produce(readings...)
	s.deploy("start: 2025-12-02", "aggregates: {total: increase(x)}")
	if got := s.latestTotals("1d"); !slices.Equal(got, []float64{48, 48, 48}) {
		t.Errorf("the days have %v, want 48 each", got)
	}
	s.finds(passes, "", 3)
}

// The second stage skips 1 December, which the first begins at noon. Its hours still have the last sample of that day.
func TestEndToEndCounterInASecondStage(t *testing.T) {
	s := meterStage(t)
	s.fillHours(december(1, 0), december(5, 12))
	s.others = strings.Replace(stageOf("all", "1h", "1d"), "sum(total)", "increase(total) / 3600", 1)
	s.deploy("start: 2025-12-01T12:00:00Z", "window: 1h", "aggregates: {total: last(t)}")
	s.wantFirstDayMarked("all", "start-estimated", 24, 24, 24) // Another series may have last reported in the morning.
}

// The first stage begins too late for the second to find both meters before its first day. The meter b must not pass for a
// new one under baseline: zero.
func TestEndToEndSecondStageCannotLookBack(t *testing.T) {
	for _, c := range []struct {
		start, baseline, flags string
		want                   []float64
	}{
		{"2025-12-02T00:00:00Z", "first", "", []float64{46, 46, 48, 48}},
		{"2025-12-02T00:00:00Z", "first", "--complete-from earliest", []float64{46, 46, 48, 48}},
		{"2025-12-01T23:40:00Z", "first", "", []float64{46, 48, 48, 48}},
		{"2025-12-01T23:40:00Z", "zero", "", []float64{46, 46, 48, 48}},
	} {
		t.Run(c.start+" "+c.baseline+c.flags, func(t *testing.T) {
			s := meterStage(t)
			s.Produce(s.twoMeters()...)
			settings := "1d, group_by: g, baseline: " + c.baseline
			s.others = strings.Replace(stageOf("all", "10m", settings), "sum(total)", "increase(total)", 1)
			s.set("start: "+c.start, "window: 10m", "aggregates: {total: last(x)}")
			s.work(c.flags)
			s.wantFirstDayMarked("all", "start-estimated", c.want...)
			// A backfill does not know better, so the audit finds the same values and warnings.
			for _, result := range s.ask(fails, "--from 2025-12-02 --to 2025-12-04").results {
				if !strings.Contains(brief(result), " equal ") {
					t.Errorf("the audit finds %s", brief(result))
				}
			}
		})
	}
}

// The flag does not give the first stage results from before it, but a backfill from the day before does.
func TestEndToEndBackfillLetsASecondStageLookBack(t *testing.T) {
	s := meterStage(t)
	s.Produce(s.twoMeters()...)
	s.others = strings.Replace(stageOf("all", "10m", "1d, group_by: g"), "sum(total)", "increase(total)", 1)
	s.deploy("start: 2025-12-02", "window: 10m", "aggregates: {total: last(x)}")
	for _, completeFrom := range []string{"2025-12-02", "2025-12-01"} {
		s.backfill("--from 2025-12-02 --to 2025-12-04 --overwrite --complete-from " + completeFrom)
		s.wantFirstDayMarked("all", "start-estimated", 46, 46, 48, 48)
	}

	s.backfill("--from 2025-12-01 --to 2025-12-04 --overwrite --complete-from 2025-12-01")
	for _, r := range s.resultsOf("all") {
		if r.start.Equal(december(2, 0)) && (r.isMarked || !strings.Contains(r.text, `"total":48`)) {
			t.Errorf("got %+v, want 48 without a warning", r)
		}
	}
}

// The first reading of 2 December closes the day before, so the series state never gets the readings of that afternoon.
func TestEndToEndLateReadingsOfALeadIn(t *testing.T) {
	s := meterStage(t)
	readings := s.hourlyMeter("a", december(1, 0).Add(30*time.Minute), december(4, 2))
	s.set("start: 2025-12-02", "aggregates: {total: increase(x)}")
	s.Produce(slices.Concat(readings[:12], readings[24:25])...)
	s.work("")
	s.Produce(slices.Concat(readings[12:24], readings[25:])...)
	s.work("")
	s.wantFirstDayMarked("1d", "windows-uncertain", 48, 72)
}

// The first run ends at noon on 1 December. That day gets no result, so there is no reason to close it.
func TestEndToEndCloseOpenLeavesALeadInOpen(t *testing.T) {
	s := meterStage(t)
	readings := s.hourlyMeter("a", december(1, 0).Add(30*time.Minute), december(4, 2))
	s.set("start: 2025-12-02", "aggregates: {total: increase(x)}")
	s.Produce(readings[:12]...)
	s.work("--close-open")
	s.Produce(readings[12:]...)
	s.work("")
	if got := s.latestTotals("1d"); !slices.Equal(got, []float64{48, 48}) {
		t.Errorf("the days have %v, want 48 each", got)
	}
	s.finds(passes, "", 2)
}

// A topic joins during the lead-in, and is later the only one.
func TestEndToEndCloseOpenWaitsForNoLeadIn(t *testing.T) {
	s := meterStage(t)
	s.set("start: 2025-12-02", "aggregates: {total: increase(x)}")
	readings := s.hourlyMeter("a", december(1, 0).Add(30*time.Minute), december(1, 12))
	s.Produce(readings[:6]...)
	s.work("--close-open")

	s.CreateTopic(t, "more", 1)
	s.set("source: {topics: [MY-in, MY-more], format: json}")
	for _, r := range readings[6:] {
		r.Topic = s.Prefix + "more"
		r.Partition = 0
	}
	s.Produce(readings[6:]...)
	s.work("--close-open")
	if got := s.latestTotals("1d"); len(got) > 0 {
		t.Errorf("the lead-in has the results %v", got)
	}

	later := s.hourlyMeter("a", december(1, 0).Add(30*time.Minute), december(3, 0))[12:]
	for _, r := range later {
		r.Topic = s.Prefix + "more"
		r.Partition = 0
	}
	s.Produce(later...)
	s.set("source: {topics: MY-more, format: json}")
	s.work("--close-open")
	if got := s.latestTotals("1d"); !slices.Equal(got, []float64{48}) {
		t.Errorf("without the first topic, the days have %v, want only 2 December", got)
	}
}

func TestEndToEndSecondStageWaitsForNoLeadIn(t *testing.T) {
	t.Run("close-open", func(t *testing.T) { checkStoppedMeter(t, "--close-open", []float64{48, 48}) })
	t.Run("empty", func(t *testing.T) {
		checkStoppedMeter(t, "", []float64{48}, "window: {size: 1d, empty: true}", "max_gap: 2h")
	})
}

// checkStoppedMeter has a meter b that stops during its lead-in, so that its shard owes the second stage nothing.
func checkStoppedMeter(t *testing.T, flags string, want []float64, settings ...string) {
	s := meterStage(t)
	s.set(settings...)
	readings := s.hourlyMeter("a", december(1, 0).Add(30*time.Minute), december(4, 0))
	stopped := s.hourlyMeter("b", december(1, 0).Add(30*time.Minute), december(1, 12))
	for _, r := range readings {
		r.Partition = 0
	}
	for _, r := range stopped {
		r.Partition = 1
	}
	s.Produce(slices.Concat(readings, stopped)...)
	s.others = stageOf("all", "1d", "1d")
	s.set("start: 2025-12-02", "shard: partition", "group_by: $partition", "aggregates: {total: increase(x)}")
	s.work(flags)
	if got := s.latestTotals("all"); !slices.Equal(got, want) {
		t.Errorf("the second stage has %v, want %v", got, want)
	}
}

// The second stage has done without its lead-in. A later range needs the samples since then, or each meter would pass for new.
func TestEndToEndAuditAfterADroppedLeadIn(t *testing.T) {
	s := meterStage(t)
	var readings []*kgo.Record
	for i := range 36 {
		readings = append(readings, s.event(december(2, 11).Add(time.Duration(5*i+1)*time.Minute), "a", 50_000+i))
	}
	s.Produce(readings...)
	s.others = strings.Replace(stageOf("all", "5m", "10m, group_by: g, baseline: zero"), "sum(total)", "increase(total)", 1)
	s.deploy("start: 2025-12-02T12:00:00Z", "window: 5m", "aggregates: {total: last(x)}")
	for _, result := range s.ask(fails, "--from 2025-12-02T12:30:00Z --to 2025-12-02T13:30:00Z").results {
		if !strings.Contains(brief(result), " equal ") {
			t.Errorf("the audit finds %s", brief(result))
		}
	}
}

// The first result of the first stage has the time 12:30, and its last one 15:30. So the second stage lacks some of those
// that belong to its first and its last hour.
func TestEndToEndBackfillVouchesOnlyForResultsItHasWritten(t *testing.T) {
	s := meterStage(t)
	s.fillHours(december(2, 0), december(3, 0))
	s.others = stageOf("all", "1h", "1h")
	s.deploy("start: 2025-12-02T18:00:00Z", "window: {size: 1h, advance: 10m}", "aggregates: {total: count(x)}")
	s.backfill("--from 2025-12-02T12:00:00Z --to 2025-12-02T16:00:00Z --overwrite --complete-from 2025-12-02T12:00:00Z")
	marked := 0
	for _, r := range s.resultsOf("all") {
		isAtEdge := r.start.Equal(december(2, 12)) || r.start.Equal(december(2, 15))
		if isAtEdge && r.warnings == "windows-partial" {
			marked++
		} else if r.isMarked {
			t.Errorf("got %+v, want no warning", r)
		}
	}
	if marked != 2 {
		t.Errorf("the first or the last hour lacks windows-partial: %+v", s.resultsOf("all"))
	}
}

// An audit hides the records outside its range from the engine, which must not take them for late samples.
func TestEndToEndRatesOfDisorderedRecordsPassTheAudit(t *testing.T) {
	s := meterStage(t)
	var readings []*kgo.Record
	for i := range 120 {
		at := december(2, 0).Add(time.Duration(i) * 30 * time.Second)
		readings = append(readings, s.event(at, "a", i), s.event(at.Add(-45*time.Second), "b", i))
	}
	for _, r := range readings {
		r.Partition = 0
	}
	s.Produce(readings...)
	s.set("window: {size: 1m, grace: 1m}", "max_gap: 5m", "aggregates: {total: rate(x)}")
	s.work("--close-open")
	s.finds(passes, "--from 2025-12-02T00:30:00Z --to 2025-12-02T00:40:00Z", 20)
}

// wantFirstDayMarked checks the totals in a sink, of which only those of 2 December may carry a warning, and have to.
func (s *auditStage) wantFirstDayMarked(sink, warning string, totals ...float64) {
	s.T.Helper()
	if got := s.latestTotals(sink); !slices.Equal(got, totals) {
		s.T.Errorf("the days have %v, want %v", got, totals)
	}
	for _, r := range s.resultsOf(sink) {
		if r.isMarked != r.start.Equal(december(2, 0)) || r.isMarked && r.warnings != warning {
			s.T.Errorf("got %+v, want %s on the first day only", r, warning)
		}
	}
}

func TestEndToEndCounterIsRemovedBeforeTheFirstWindow(t *testing.T) {
	s := meterStage(t)
	s.fillHours(december(1, 0), december(1, 12))
	s.deploy("start: 2025-12-02", "aggregates: {total: increase(t)}")
	s.fillHours(december(1, 12), december(3, 12))
	s.deploy("aggregates: {total: sum(x)}")
	if got := s.latestTotals("1d"); !slices.Equal(got, []float64{24, 240}) {
		t.Errorf("the results are %v, want only those of 2 December", got)
	}
}

// hourlyMeter returns the readings of a meter that begins at 50,000 and gains 2 an hour.
func (s *auditStage) hourlyMeter(meter string, from, to time.Time) []*kgo.Record {
	var readings []*kgo.Record
	for at := from; at.Before(to); at = at.Add(time.Hour) {
		readings = append(readings, s.event(at, meter, 50_000+2*len(readings)))
	}
	return readings
}

// twoMeters returns the readings of the meter a at ten to each hour, and of the meter b at half past.
func (s *auditStage) twoMeters() []*kgo.Record {
	readings := slices.Concat(
		s.hourlyMeter("a", december(1, 0).Add(50*time.Minute), december(4, 2)),
		s.hourlyMeter("b", december(1, 0).Add(30*time.Minute), december(4, 2)))
	slices.SortFunc(readings, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return readings
}

// The log begins at 23:50, so what is left of the day before the first result has no reading of the meter b.
func TestEndToEndMeterIsNotNewAfterTruncatedLeadIn(t *testing.T) {
	s := meterStage(t)
	s.Produce(s.twoMeters()...)
	s.removeOlderThan(s.Prefix+"in", december(1, 23).Add(50*time.Minute))
	s.set("source: {topics: MY-in, format: json}", "baseline: zero", "aggregates: {total: increase(x)}")
	s.work("--complete-from 2025-12-02T00:00:00Z") // Without the flag, all results of so short a log are marked.
	s.wantFirstDayMarked("1d", "start-estimated", 46, 46, 48, 48)
}

func october(day int) time.Time { return time.Date(2025, 10, day, 0, 30, 0, 0, time.UTC) }

// monthlyStage returns a stage whose meter has reported until 20 October, and whose log has kept the last week of that.
// It also returns the later readings, which complete November.
func monthlyStage(t *testing.T) (s *auditStage, later []*kgo.Record) {
	s = meterStage(t)
	s.set("window: 1mo", "aggregates: {total: increase(x)}")
	readings := s.hourlyMeter("a", october(1), december(4, 0))
	s.Produce(readings[:19*24]...)
	s.removeOlderThan(s.Prefix+"in", october(13))
	return s, readings[19*24:]
}

func TestEndToEndMeterIsMarkedOnlyWithinReachOfLostRecords(t *testing.T) {
	for _, c := range []struct {
		setting, completeFrom string
		isMarked              bool
	}{
		{"max_gap: 2h", "2025-10-14", false},
		{"max_gap: 20d", "2025-10-14", true}, // A meter that last reported on 12 October has lost a step.
		{"max_gap: 20d", "2025-10-10", false},
	} {
		t.Run(c.setting+" "+c.completeFrom, func(t *testing.T) {
			s, later := monthlyStage(t)
			s.set(c.setting)
			s.work("--complete-from " + c.completeFrom + "T00:00:00Z")
			s.Produce(later...)
			s.work("")
			s.wantNovember(30*48, c.isMarked)
		})
	}
}

// October is never written, so an edit need not stop for the records that it has lost.
func TestEndToEndMeterIsEditedDuringItsLeadIn(t *testing.T) {
	for _, edit := range []string{auditedSource("where: x > 0"), "group_by: []"} {
		t.Run(edit, func(t *testing.T) {
			s, later := monthlyStage(t)
			s.set("max_gap: 2h") // With this and the flag, only the edit can bring a warning.
			s.work("--complete-from 2025-10-14T00:00:00Z")
			s.Produce(later[:5*24]...)
			s.work("")
			s.removeOlderThan(s.Prefix+"in", october(18))
			s.deploy(edit)
			s.Produce(later[5*24:]...)
			s.work("")
			s.wantNovember(30*48-2, true)
		})
	}
}

func TestEndToEndMeterIsRemovedAfterItsLeadInHasLostRecords(t *testing.T) {
	s, later := monthlyStage(t)
	s.work("--complete-from 2025-10-14T00:00:00Z")
	s.Produce(later[:5*24]...)
	s.work("")
	s.removeOlderThan(s.Prefix+"in", october(18))
	s.deploy("group_by: []", "aggregates: {total: count(x)}")
	s.Produce(later[5*24:]...)
	s.work("")
	if got := s.latestTotals("1mo"); !slices.Equal(got, []float64{30 * 24}) {
		t.Errorf("the months have %v readings, want only those of November", got)
	}
}

// wantNovember checks the only result of a monthlyStage.
func (s *auditStage) wantNovember(total float64, isMarked bool) {
	s.T.Helper()
	if got := s.latestTotals("1mo"); !slices.Equal(got, []float64{total}) {
		s.T.Errorf("the months have %v, want %v", got, total)
	}
	for _, r := range s.resultsOf("1mo") {
		if r.isMarked != isMarked {
			s.T.Errorf("got %+v, want isMarked to be %t", r, isMarked)
		}
	}
}

// A seed takes seconds on a real Kafka, so this test has only one for each kind of start.
func TestEndToEndFirstResultsOfSeries(t *testing.T) { playFirstResults(t, 0, 4) }

func TestFirstResultsOfSeries(t *testing.T) { playFirstResults(t, 4, testsize.Seeds(20, 200)) }

// playFirstResults plays the seeds in [from, to). The truth is a pipeline that reads a complete copy of the source from its
// first record. The pipeline under test is restarted at random times, of which some are before its first window.
func playFirstResults(t *testing.T, from, to int) {
	t.Helper()
	t.Parallel()
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			checkFirstResults(meterStage(t), uint64(seed))
		})
	}
}

func checkFirstResults(s *auditStage, seed uint64) {
	d := rand.New(rand.NewPCG(seed, 1))
	kind := []string{"setting", "flag", "latest", "expired"}[seed%4]
	sizes := [][]string{{"10m"}, {"1h", "6h"}, {"1d"}, {"30m"}, {"2h"}}[seed%5]
	window := "size: " + sizes[0]
	if len(sizes) > 1 {
		s.set("rollups: [" + sizes[1] + "]")
	} else if sizes[0] == "30m" {
		window += ", advance: 10m"
	}
	aggregates := "a: increase(x), b: delta(x), c: integral(x), d: time_weighted_mean(x)"
	if d.IntN(2) == 0 {
		aggregates += ", e: rate(x)"
	}
	eventTime := []string{"", "time: {field: t, unit: s}"}[d.IntN(2)]
	s.set("window: {"+window+"}", "aggregates: {"+aggregates+"}")
	if d.IntN(2) == 0 {
		delete(s.settings, "group_by")
		s.set("series: g")
	}

	var readings []*kgo.Record
	for partition, meter := range []string{"a", "b", "c"} {
		total := 1000
		for at := december(1, 0); at.Before(december(5, 2)); at = at.Add(time.Duration(20+d.IntN(41)) * time.Minute) {
			total += 1 + d.IntN(9)
			r := s.event(at, meter, total)
			r.Partition = int32(partition)
			readings = append(readings, r)
		}
	}
	produce := func(topic string, from, to time.Time) {
		var batch []*kgo.Record
		for _, r := range readings {
			if !r.Timestamp.Before(from) && r.Timestamp.Before(to) {
				batch = append(batch, &kgo.Record{Topic: s.Prefix + topic, Partition: r.Partition, Timestamp: r.Timestamp, Value: r.Value})
			}
		}
		s.Produce(batch...)
	}

	start := december(2, 0).Add(time.Duration(d.IntN(24*60)) * time.Minute)
	firstRun := start.Add(time.Duration(d.IntN(240)-120) * time.Minute)
	flags := ""
	switch kind {
	case "setting":
		s.set("start: " + start.Format(time.RFC3339))
	case "flag":
		flags = "--start " + start.Format(time.RFC3339)
	case "latest":
		s.set("start: latest")
		firstRun = start
	case "expired":
		flags = "--complete-from " + start.Format(time.RFC3339)
		firstRun = start.Add(time.Hour)
	}
	s.set("source: {topics: MY-in, format: json, " + eventTime + "}")
	produce("in", december(1, 0), firstRun)
	if kind == "expired" {
		s.removeOlderThan(s.Prefix+"in", start)
	}
	s.work(flags)
	secondRun := firstRun.Add(time.Duration(d.IntN(120)) * time.Minute)
	produce("in", firstRun, secondRun)
	s.work("")
	produce("in", secondRun, december(6, 0))
	s.work("")
	if kind != "expired" {
		s.says(passes, "")
	}

	s.name = "truth"
	s.set("start: earliest", "source: {topics: MY-all, format: json}", strings.Replace(auditedSink(""), "MY-", "MY-truth-", 1))
	produce("all", december(1, 0), december(6, 0))
	s.work("")
	for _, size := range sizes {
		truth := s.resultsOf("truth-" + size)
		got := s.resultsOf(size)
		unmarked := 0
		for _, id := range slices.Sorted(maps.Keys(got)) {
			r := got[id]
			// Under latest, the first window is the one after the last record, which is up to an hour before the start.
			if kind != "latest" && r.start.Before(start) {
				s.T.Errorf("%s: %s is written, although it begins before %v", kind, r.text, start)
			}
			if kind == "expired" && r.isMarked {
				continue
			}
			unmarked++
			if r.text != truth[id].text || r.isMarked {
				s.T.Errorf("%s at %v: got %+v, want %s without a warning", kind, start, r, truth[id].text)
			}
		}
		for id, r := range truth {
			// Under latest, a time field may be ahead of the timestamps by max_future.
			isOwed := !r.start.Before(start.Add(5 * time.Minute))
			if _, isWritten := got[id]; isOwed && !isWritten {
				s.T.Errorf("%s at %v: %s is missing", kind, start, r.text)
			}
		}
		if unmarked == 0 && size != "1d" {
			s.T.Errorf("%s at %v: all %d results of %s are marked", kind, start, len(got), size)
		}
	}
}

// seriesResult is a result in JSON.
type seriesResult struct {
	text     string
	start    time.Time
	isMarked bool
	warnings string
}

// resultsOf returns the results in a sink by their time and group.
func (s *auditStage) resultsOf(sink string) map[string]seriesResult {
	all := map[string]seriesResult{}
	for _, r := range s.Records(s.Prefix + sink) {
		var fields struct {
			Time float64
			Size float64 `json:"window_size"`
			G    string
		}
		s.Must(json.Unmarshal(r.Value, &fields))
		start := time.Unix(int64(fields.Time-fields.Size/2), 0)
		warnings := strings.Join(records.WarningsOf(r), ",")
		all[fmt.Sprint(start.Unix(), fields.G)] = seriesResult{string(r.Value), start, warnings != "", warnings}
	}
	return all
}
