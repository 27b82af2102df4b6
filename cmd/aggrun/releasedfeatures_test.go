package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Each of these tests continues a small pipeline whose outcome depends on one stored format that the larger recordings
// do not rely on. It has its own folder in testdata/released/features, with a file from each release since that format
// was introduced. The pipeline is always called p. It reads records of April 2024 from topic a, and writes to topic out.

// featureOutputs are the topics that pipeline p may write.
var featureOutputs = []string{"out", "out-updates", "p-dead-letter", "aggrun-state.group.p"}

// forTwoDays is a retention.ms under which a month needs snapshots.
const forTwoDays = "172800000"

// feature is a pipeline that a release begins, and that later versions finish.
type feature struct {
	folder    string
	retention string       // of topic a
	begin     func(*stage) // runs only when a release is recorded
}

func (f feature) stage(t *testing.T) *stage {
	t.Helper()
	s := stageIn(t, folderWithSources(t, map[string]string{"a": f.retention}))
	for _, topic := range featureOutputs {
		s.CreateTopic(t, topic, 1)
	}
	return s
}

// finish runs each of the endings on its own copy of each recording. With -record, it adds a recording first.
func (f feature) finish(t *testing.T, endings map[string]func(*stage)) {
	t.Helper()
	folder := filepath.Join("testdata/released/features", f.folder)
	if *recordAs != "" {
		s := f.stage(t)
		f.begin(s)
		s.save(filepath.Join(folder, *recordAs+".jsonl"), append([]string{"a"}, featureOutputs...), []string{"group.p"})
	}
	files, err := filepath.Glob(filepath.Join(folder, "*.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		for name, ending := range endings {
			t.Run(filepath.Base(file)+" "+name, func(t *testing.T) {
				s := f.stage(t)
				s.load(file)
				ending(s)
			})
		}
	}
}

// noonInApril returns 12:00 UTC on a day of April 2024.
func noonInApril(day int) time.Time { return time.Date(2024, 4, day, 12, 0, 0, 0, time.UTC) }

// writeUsage writes a record of 10 kWh for each day from first to last.
func (s *stage) writeUsage(first, last int) {
	s.t.Helper()
	for day := first; day <= last; day++ {
		s.produce(&kgo.Record{Topic: "a", Timestamp: noonInApril(day), Value: []byte(`{"plan": "home", "kwh": 10}`)})
	}
}

// The release has read 15 days at a price of 2. Only the hashes in its checkpoint can tell whether a new row of the table
// applies to those days.
func TestReleasedLookupTables(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, lookup: {tariff: {file: tariffs.csv, key: plan, since: valid_from}}}
    window: 1mo
    aggregates: {cost: sum(kwh * tariff.price)}
    sink: {topic: out, format: json}
`
	specWith := func(s *stage, newRow string) string {
		path := s.spec(pipelines)
		table := "plan,valid_from,price\nhome,2024-01-01,2\n" + newRow
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), "tariffs.csv"), []byte(table), 0o600); err != nil {
			s.t.Fatal(err)
		}
		return path
	}
	begin := func(s *stage) {
		s.writeUsage(1, 15)
		s.must("run", "-f", specWith(s, ""), "--until-end")
	}
	finishMonth := func(s *stage, newRow string, wantCost int, wantWarning bool) {
		s.writeUsage(16, 30)
		log := s.must("run", "-f", specWith(s, newRow), "--until-end", "--close-open").stderr
		s.wantValues("out", fmt.Sprintf("cost:%d count:30", wantCost))
		if warned := strings.Contains(log, "windows-old-table"); warned != wantWarning {
			s.t.Errorf("the log has windows-old-table: %v, want %v\n%s", warned, wantWarning, log)
		}
	}
	feature{"tables", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the same table": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "", 30*20, false)
		},
		"a future price": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "home,2024-04-21,3\n", 20*20+10*30, false)
		},
		"a backdated price": func(s *stage) {
			finishMonth(s, "home,2024-04-11,3\n", 10*20+20*30, false)
		},
		"a backdated price for expired records": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "home,2024-04-11,3\n", 15*20+15*30, true)
		},
	})
}

// The release has written 1 and 2 April with a price of 2 from a dated table, and a factor of 1 from a table without since.
// Its checkpoint has no hashes of values, and says nothing about edits.
func TestReleasedRevisionsWithTables(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source:
      topics: a
      format: json
      lookup: {tariff: {file: tariffs.csv, key: plan, since: valid_from}, tax: {file: taxes.csv, key: plan}}
    window: 1d
    aggregates: {cost: sum(kwh * tariff.price * tax.factor)}
    updates: {revise: 36500d}
    sink: {topic: out, format: json}
`
	const oldTariffs = "home,2024-01-01,2\n"
	runWith := func(s *stage, tariffs, factor string) (log string) {
		path := s.spec(pipelines)
		for name, rows := range map[string]string{
			"tariffs.csv": "plan,valid_from,price\n" + tariffs,
			"taxes.csv":   "plan,factor\nhome," + factor + "\n",
		} {
			if err := os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(rows), 0o600); err != nil {
				s.t.Fatal(err)
			}
		}
		return s.must("run", "-f", path, "--until-end").stderr
	}
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		runWith(s, oldTariffs, "1")
	}
	sendLateRecord := func(s *stage, tariffs, factor, wantCosts, wantLog string) {
		s.writeUsage(2, 2)
		log := runWith(s, tariffs, factor)
		var costs []string
		for _, r := range s.records("out-updates") {
			if fields := s.stateFields(s.SinkRegistry, r); fields["window_status"] == "revised" {
				costs = append(costs, fmt.Sprint(fields["cost"]))
			}
		}
		if got := strings.Join(costs, " "); got != wantCosts || !strings.Contains(log, wantLog) {
			s.t.Errorf("the revised costs are %q, want %q, and a log that says %q:\n%s", got, wantCosts, wantLog, log)
		}
	}
	feature{"revised-tables", forEver, begin}.finish(t, map[string]func(*stage){
		"the same tables": func(s *stage) { sendLateRecord(s, oldTariffs, "1", "40", "Revised windows") },
		"a backdated price": func(s *stage) {
			sendLateRecord(s, oldTariffs+"home,2024-04-02,3\n", "1", "60", "table-backdated")
		},
		"a pruned price": func(s *stage) {
			sendLateRecord(s, "home,2024-04-03,2\n", "1", "", "would get the warning lookup-misses")
		},
		"another factor": func(s *stage) { sendLateRecord(s, oldTariffs, "2", "", "table-ends-revisions") },
		"another spelling after the upgrade": func(s *stage) {
			s.writeUsage(4, 4)
			runWith(s, oldTariffs, "1")
			sendLateRecord(s, oldTariffs, "1.00", "40", "Revised windows")
		},
	})
}

// The release has changed where after writing 1 and 2 April. The basis in its checkpoint says that these days must not be
// revised with the new spec, whereas the later ones may be.
func TestReleasedBasis(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, where: kwh > %d}
    window: 1d
    aggregates: {total: sum(kwh)}
    updates: {revise: 36500d}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		s.must("run", "-f", s.spec(fmt.Sprintf(pipelines, 0)), "--until-end")
		s.writeUsage(4, 6)
		s.must("run", "-f", s.spec(fmt.Sprintf(pipelines, 1)), "--until-end")
	}
	feature{"basis", forEver, begin}.finish(t, map[string]func(*stage){
		"late records": func(s *stage) {
			s.writeUsage(1, 5)
			s.must("run", "-f", s.spec(fmt.Sprintf(pipelines, 1)), "--until-end")
			var revisedDays []int
			for _, r := range s.records("out-updates") {
				if s.stateFields(s.SinkRegistry, r)["window_status"] == "revised" {
					revisedDays = append(revisedDays, r.Timestamp.UTC().Day())
				}
			}
			slices.Sort(revisedDays)
			if want := []int{3, 4, 5}; !slices.Equal(revisedDays, want) {
				s.t.Errorf("the days %v were revised, want %v", revisedDays, want)
			}
		},
	})
}

// The release has lost its offsets and resumed from the sink, so it skips the records of 1 and 2 April. Its checkpoint
// says that these days are written, which makes a new record for one of them late instead of skipped.
func TestReleasedWrittenWindows(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1d
    aggregates: {total: sum(kwh)}
    late: dead_letter
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
		deleted, err := s.admin.DeleteGroup(s.context(), "group.p")
		if err != nil || deleted.Err != nil {
			s.t.Fatal(err, deleted.Err)
		}
		s.must("run", "-f", s.spec(pipelines), "--until-end", "--resume-from-sink")
	}
	feature{"written", forEver, begin}.finish(t, map[string]func(*stage){
		"a late record": func(s *stage) {
			s.writeUsage(2, 3)
			s.must("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			s.wantValues("out", "count:1 total:10; count:1 total:10; count:2 total:20")
			if n := len(s.records("p-dead-letter")); n != 1 {
				s.t.Errorf("%d dead letters, want one for the late record", n)
			}
		},
	})
}

// The release has counted a straggler, which is a record that was more than unique.within behind its partition. After
// the records are deleted, only the stragglers in the snapshot can tell that it is sent again.
func TestReleasedStragglers(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, unique: {by: [plan, $time], within: 1h}}
    window: 1mo
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		// Deduplication only advances its time after a complete block of 64 offsets, so the days are sent five times.
		for range 5 {
			s.writeUsage(3, 15)
		}
		s.writeUsage(2, 2)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
	}
	feature{"stragglers", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"a retry": func(s *stage) {
			s.removeCommitted("group.p")
			s.writeUsage(1, 2) // a new straggler, and the retry
			s.writeUsage(16, 30)
			s.must("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			s.wantValues("out", "count:30 total:300")
		},
	})
}

// The release has read 15 days of two OTLP delta sums, whose points have the value 7 and no start time. Unless the snapshot
// marks them as deltas, they look like cumulative counters that have not grown. One sum has many points and the other
// has few, because a snapshot stores these in different forms.
func TestReleasedDeltaPoints(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: otlp}
    window: 1mo
    aggregates: {requests: increase(value)}
    sink: {topic: out, format: json}
`
	const batch = `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": %q, "sum": ` +
		`{"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [{"timeUnixNano": "%d", "asInt": "7"}]}}]}]}]}`
	point := func(name string, at time.Time) *kgo.Record {
		return &kgo.Record{Topic: "a", Timestamp: at, Value: fmt.Appendf(nil, batch, name, at.UnixNano())}
	}
	writePoints := func(s *stage, first, last int) {
		var all []*kgo.Record
		for day := first; day <= last; day++ {
			all = append(all, point("few", noonInApril(day)))
			for hour := range 6 {
				all = append(all, point("many", noonInApril(day).Add(time.Duration(hour)*time.Hour)))
			}
		}
		s.produce(all...)
	}
	begin := func(s *stage) {
		writePoints(s, 1, 15)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
	}
	feature{"deltas", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the rest of the month": func(s *stage) {
			s.removeCommitted("group.p")
			writePoints(s, 16, 30)
			s.must("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			var got []string
			for _, r := range s.records("out") {
				fields := s.stateFields(s.SinkRegistry, r)
				got = append(got, fmt.Sprint(fields["name"], " ", fields["requests"]))
			}
			slices.Sort(got)
			if want := []string{"few 210", "many 1260"}; !slices.Equal(got, want) {
				s.t.Errorf("the sums are %q, want %q", got, want)
			}
		},
	})
}
