package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests finish what replay alone cannot, or not by the clock: a month with counters whose first
// records are gone, sessions, and spans. Each file in testdata/released/month has a cluster on which a release
// has worked until the middle of February 2024.
//
// The pipelines set neither grace nor idle, so the tests also show that new defaults cost and mark no open window.
//
// They do not depend on today's date. Event times are in the past, offsets are committed anew when a file is
// loaded, and the embedded broker first applies retention after an hour.

const monthPipelines = `
pipelines:
  days:
    source: {topics: meters, format: json}
    group_by: meter
    window: 1d
    rollups: 1mo
    aggregates: {total: sum(v), middle: median(v), used: increase(kwh)}
    sink: {topic: days, format: avro}
  visits:
    source: {topics: doors, format: json}
    group_by: meter
    window: {session: 20h, max: 30d}
    aggregates: {total: sum(v), middle: median(v)}
    sink: {topic: visits, format: avro}
  shifts:
    source: {topics: doors, format: json}
    group_by: meter
    window: {from: roster, start: from, end: to, keep: shift, wait: 7d}
    aggregates: {total: sum(v), middle: median(v)}
    sink: shifts
`

const (
	oneDay     = 24 * time.Hour
	monthState = "aggrun-state.group.days"
)

var (
	february    = time.Date(2024, 2, 1, 0, 0, 0, 0, time.UTC)
	monthSinks  = []string{"days", "days-1mo", "visits", "shifts"}
	monthGroups = []string{"group.days", "group.visits", "group.shifts"}
)

func TestReleasedMonth(t *testing.T) {
	t.Parallel()
	if *recordAs != "" {
		recordMonth(t, filepath.Join("testdata/released/month", *recordAs+".jsonl"))
	}
	files, err := filepath.Glob("testdata/released/month/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := monthStage(t)
			s.load(file)
			meters, doors := s.readings("meters"), s.readings("doors")
			want := map[string][]period{"days": daysOf(meters), "days-1mo": periodsOf(meters, february, february.AddDate(0, 1, 0)), "visits": visitsOf(doors), "shifts": s.shiftsOf(doors)}
			for _, sink := range monthSinks {
				if n := len(s.records(sink)); n >= len(want[sink]) || n == 0 && sink != "days-1mo" {
					t.Errorf("%s: %d of %d results were there at the start", sink, n, len(want[sink]))
				}
			}
			s.removeCommitted("group.days")
			s.must("run", "-f", s.spec(monthPipelines), "--until-end", "--close-open")
			// Releases before 0.6.0 store no warnings, so the windows that they leave open may be marked as uncertain.
			mayBeMarked := slices.Contains([]string{"0.3.0.jsonl", "0.4.0.jsonl", "0.5.0.jsonl"}, filepath.Base(file))
			for _, sink := range monthSinks {
				s.checkPeriods(sink, want[sink])
				for _, r := range s.records(sink) {
					if warnings := headers(r)["aggrun-warnings"]; warnings != "" && !mayBeMarked {
						t.Errorf("%s: the result of %v is marked with %s", sink, r.Timestamp.UTC(), warnings)
					}
				}
			}
		})
	}
}

// monthStage returns a stage with the topics of monthPipelines. meters keeps two days, so a month needs snapshots.
func monthStage(t *testing.T) *stage {
	t.Helper()
	s := stageIn(t, folderWithSources(t, map[string]string{"meters": fmt.Sprint(2 * oneDay.Milliseconds()), "doors": forEver, "roster": forEver}))
	for _, topic := range append(slices.Clone(monthSinks), monthState) {
		s.CreateTopic(t, topic, 1)
	}
	return s
}

// removeCommitted does what retention would: it removes the records that a group has committed.
func (s *stage) removeCommitted(group string) {
	s.t.Helper()
	committed, err := s.admin.FetchOffsets(s.context(), group)
	var removed kadm.DeleteRecordsResponses
	if err == nil {
		removed, err = s.admin.DeleteRecords(s.context(), committed.Offsets())
	}
	if err != nil || removed.Error() != nil || len(removed) == 0 {
		s.t.Fatal(err, removed)
	}
}

// reading is a record of meters or doors. Each meter has its own partition.
type reading struct {
	Meter string  `json:"meter"`
	V     float64 `json:"v"`
	KWh   float64 `json:"kwh"`

	at   time.Time
	used float64 // since the reading before it
}

// readings returns those of a topic by meter.
func (s *stage) readings(topic string) map[string][]reading {
	s.t.Helper()
	all := map[string][]reading{}
	for _, r := range s.records(topic) {
		x := reading{at: r.Timestamp}
		if err := json.Unmarshal(r.Value, &x); err != nil {
			s.t.Fatal(err)
		}
		if before := all[x.Meter]; len(before) > 0 {
			if x.used = x.KWh - before[len(before)-1].KWh; x.used < 0 { // a reset
				x.used = x.KWh
			}
		}
		all[x.Meter] = append(all[x.Meter], x)
	}
	return all
}

// period is what one result is computed of.
type period struct {
	start, end time.Time
	readings   []reading // of one meter
}

func periodsOf(all map[string][]reading, start, end time.Time) (periods []period) {
	for _, of := range all {
		if in := slices.DeleteFunc(slices.Clone(of), func(x reading) bool { return x.at.Before(start) || !x.at.Before(end) }); len(in) > 0 {
			periods = append(periods, period{start, end, in})
		}
	}
	return periods
}

func daysOf(all map[string][]reading) (periods []period) {
	for day := february; day.Month() == time.February; day = day.Add(oneDay) {
		periods = append(periods, periodsOf(all, day, day.Add(oneDay))...)
	}
	return periods
}

func visitsOf(all map[string][]reading) (periods []period) {
	for _, of := range all {
		first := 0
		for i, x := range of {
			if i+1 == len(of) || of[i+1].at.Sub(x.at) >= 20*time.Hour {
				periods, first = append(periods, period{of[first].at, x.at, of[first : i+1]}), i+1
			}
		}
	}
	return periods
}

func (s *stage) shiftsOf(all map[string][]reading) (periods []period) {
	s.t.Helper()
	for _, r := range s.records("roster") {
		var shift struct{ From, To time.Time }
		if err := json.Unmarshal(r.Value, &shift); err != nil {
			s.t.Fatal(err)
		}
		periods = append(periods, periodsOf(all, shift.From, shift.To)...)
	}
	return periods
}

// values returns what the result of a period has, beside its time and its meter.
func (p period) values() map[string]float64 {
	var sorted []float64
	want := map[string]float64{"count": float64(len(p.readings)), "window_size": p.end.Sub(p.start).Seconds()}
	for _, x := range p.readings {
		sorted, want["total"], want["used"] = append(sorted, x.V), want["total"]+x.V, want["used"]+x.used
	}
	slices.Sort(sorted)
	want["middle"] = (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
	return want
}

// checkPeriods checks that a sink has one result for each period, with its values, and nothing else.
func (s *stage) checkPeriods(sink string, periods []period) {
	s.t.Helper()
	for _, r := range s.records(sink) {
		got := s.stateFields(s.SinkRegistry, r)
		i := slices.IndexFunc(periods, func(p period) bool {
			return got["meter"] == p.readings[0].Meter && r.Timestamp.Equal(p.start.Add(p.end.Sub(p.start)/2))
		})
		if i < 0 {
			s.t.Errorf("%s: %v should not be there, or not again", sink, got)
			continue
		}
		for name, want := range periods[i].values() {
			if v, ok := number(got[name]); (!ok || v != want) && (name != "used" || sink == "days" || sink == "days-1mo") {
				s.t.Errorf("%s: %s from %v: %s is %v, want %v", sink, got["meter"], periods[i].start.UTC(), name, got[name], want)
			}
		}
		periods = slices.Delete(periods, i, i+1)
	}
	for _, p := range periods {
		s.t.Errorf("%s: %s from %v is missing", sink, p.readings[0].Meter, p.start.UTC())
	}
}

// recordMonth runs the pipelines twice, so that the carry has a base and a delta, and stops in the middle of a
// day, a session and a span. It stores that state, with the records of the whole month.
func recordMonth(t *testing.T, file string) {
	t.Helper()
	s, from := monthStage(t), 0
	for _, to := range []int{20, 29} {
		s.produce(monthSource(from, to)...)
		s.must("run", "-f", s.spec(monthPipelines), "--until-end")
		from = to
	}
	s.produce(monthSource(from, 58)...)
	s.save(file, append([]string{"meters", "doors", "roster", monthState}, monthSinks...), monthGroups)
}

// monthSource returns the records of some half days. The counters are reset once before the middle of the
// month, and once after it. The doors pause now and then. A shift lasts two days, and is declared at its end.
func monthSource(from, to int) (all []*kgo.Record) {
	for i := from; i < to; i++ {
		at := february.Add(time.Duration(i) * oneDay / 2)
		for p := range 2 {
			value, _ := json.Marshal(reading{Meter: string(rune('a' + p)), V: float64((i*7+p*3)%13) / 4, KWh: float64((i+p)%23*5 + i%3)})
			r := kgo.Record{Topic: "meters", Partition: int32(p), Timestamp: at.Add(time.Duration(1+p) * time.Hour), Value: value}
			if all = append(all, new(r)); i >= 16 && i < 40 && (i+p)%6 != 0 {
				r.Topic = "doors"
				all = append(all, &r)
			}
		}
		if i > 16 && i <= 42 && i%4 == 2 {
			value := fmt.Appendf(nil, `{"shift":%d,"from":%q,"to":%q}`, i/4, at.Add(-2*oneDay).Format(time.RFC3339), at.Format(time.RFC3339))
			all = append(all, &kgo.Record{Topic: "roster", Partition: int32(i / 4 % 2), Timestamp: at, Value: value})
		}
	}
	return all
}

// TestReleasedDevFolder opens a folder that aggrun dev --dir of a release has left, and finishes the
// pipeline in it. It has 40 records of Avro, ten a second, and the results of the first three seconds.
func TestReleasedDevFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released/dev")); err != nil {
		t.Fatal(err)
	}
	s := stageIn(t, dir)
	begun := len(s.records("counts"))
	s.configure("counts", "retention.ms", "-1") // The results are as old as the release.
	s.must("run", "-f", s.spec("pipelines: {counts: {source: example-000, window: {size: 1s, grace: 0s}, operations: max, sink: counts}}"), "--until-end", "--close-open")
	var counts []any
	for _, r := range s.records("counts") {
		counts = append(counts, s.decode(s.SinkRegistry, r)["count"])
	}
	if begun != 3 || fmt.Sprint(counts) != "[10 10 10 10]" {
		t.Errorf("%d results were there, and now there are the counts %v; want 3, and four of 10", begun, counts)
	}
}
