package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the pipeline that the tests of audit share, and reads their reports without the product's types.

// auditStage has a pipeline that adds up x for each group and day. Its source has a record of each group in every hour
// from 1 December 2025 to noon on the 5th. So four days can close, with a total of 24 for group a and 240 for group b.
type auditStage struct {
	*stage
	name     string
	settings map[string]string
	others   string // further pipelines
	tables   billTables
}

// fourDays are the flags for the days that can close.
const fourDays = "--from 2025-12-01 --to 2025-12-05"

func december(day, hour int) time.Time { return time.Date(2025, 12, day, hour, 0, 0, 0, time.UTC) }

// playAudits runs each case on a stage of its own.
func playAudits(t *testing.T, cases map[string]func(*auditStage)) {
	t.Parallel()
	for name, play := range cases {
		t.Run(name, func(t *testing.T) {
			s := &auditStage{stage: newStage(t), name: "p", settings: map[string]string{}}
			s.set(auditedSource(""), auditedSink(""), "window: 1d", "idle: off", "group_by: g", "aggregates: {total: sum(x)}")
			s.CreateTopic(t, "in", 1)
			s.fillHours(december(1, 0), december(5, 12))
			play(s)
		})
	}
}

func auditedSource(more string) string {
	return "source: {topics: MY-in, format: json, time: {field: t, unit: s}, " + more + "}"
}

func auditedSink(more string) string {
	return "sink: {topic: 'MY-{size}', partitions: 1, config: {retention.ms: -1}, " + more + "}"
}

// set adds lines to the pipeline, or replaces those with the same keys.
func (s *auditStage) set(lines ...string) {
	for _, line := range lines {
		key, _, _ := strings.Cut(line, ":")
		s.settings[key] = "    " + line + "\n"
	}
}

func (s *auditStage) path() string {
	lines := slices.Sorted(maps.Values(s.settings))
	return s.specWith("pipelines:\n  MY-"+s.name+":\n"+strings.Join(lines, "")+s.others, s.tables)
}

// deploy is like set, and then lets a worker read all records.
func (s *auditStage) deploy(lines ...string) {
	s.t.Helper()
	s.set(lines...)
	s.must("run", "--until-end", "-f", s.path())
}

// event returns a source record. Its field t can also serve as a counter, and as an id within the group.
func (s *auditStage) event(at time.Time, group string, x int) *kgo.Record {
	return &kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":%q,"x":%d}`, at.Unix(), group, x)}
}

func (s *auditStage) fillHours(from, to time.Time) {
	var all []*kgo.Record
	for at := from; at.Before(to); at = at.Add(time.Hour) {
		all = append(all, s.event(at, "a", 1), s.event(at, "b", 10))
	}
	s.produce(all...)
}

// add writes a record that adds 100 to a group at 12:30.
func (s *auditStage) add(day int, group string) {
	s.produce(s.event(december(day, 12).Add(30*time.Minute), group, 100))
}

// falsify writes the last result of group a on 2 December again, with the same headers and an edit in its value.
func (s *auditStage) falsify(topic, old, edited string) {
	s.t.Helper()
	for _, r := range slices.Backward(s.records(s.Prefix + topic)) {
		if string(r.Key) == `["a"]` && r.Timestamp.Equal(december(2, 12)) && strings.Contains(string(r.Value), old) {
			value := strings.Replace(string(r.Value), old, edited, 1)
			s.produce(&kgo.Record{Topic: r.Topic, Key: r.Key, Value: []byte(value), Headers: r.Headers, Timestamp: r.Timestamp})
			return
		}
	}
	s.t.Fatalf("%s has no such result with %s", topic, old)
}

// ask runs an audit from earliest to latest, unless the flags have other bounds, and checks its exit code.
func (s *auditStage) ask(code int, flags string) outcome {
	s.t.Helper()
	args := []string{"audit", "-f", s.path(), "--from", "earliest", "--to", "latest"}
	o := s.run(append(args, strings.Fields(strings.ReplaceAll(flags, "MY-", s.Prefix))...)...)
	if o.code != code {
		s.t.Fatalf("audit %s exits with %d, want %d:\n%s%s", flags, o.code, code, o.stdout, o.stderr)
	}
	return o
}

// says checks the exit code and some phrases of an audit in text.
func (s *auditStage) says(code int, flags string, phrases ...string) {
	s.t.Helper()
	s.wantPrinted(s.ask(code, flags), phrases...)
}

type auditFinding struct {
	Sink, Verdict        string
	Start                time.Time `json:"window_start"`
	End                  time.Time `json:"window_end"`
	Group, Source, Kafka map[string]any
	Warnings             []string
}

// brief returns a text such as "1d 2 a different 124/24". That is the sink, the day, the group, the verdict, and the totals
// of the source and of Kafka. A period has its bounds, as in "1d 1-3 unchecked".
func (f auditFinding) brief(prefix string) string {
	sink := strings.TrimPrefix(f.Sink, prefix)
	if f.Group == nil {
		return fmt.Sprintf("%s %d-%d %s", sink, f.Start.Day(), f.End.Day(), f.Verdict)
	}
	parts := []string{sink, fmt.Sprint(f.Start.Day())}
	for _, name := range slices.Sorted(maps.Keys(f.Group)) {
		parts = append(parts, fmt.Sprint(f.Group[name]))
	}
	parts = append(parts, f.Verdict, fmt.Sprintf("%v/%v", f.Source["total"], f.Kafka["total"]))
	return strings.ReplaceAll(strings.Join(append(parts, f.Warnings...), " "), "<nil>", "-")
}

type auditReport struct {
	outcome
	flags   string
	Summary struct {
		Passed  bool
		Sizes   []struct{ Sinks []struct{ Equal int } }
		Repairs []struct {
			Command string
			Review  bool
		}
	}
}

// reportOf checks the exit code of an audit in JSON, and returns its summary and its findings.
func (s *auditStage) reportOf(code int, flags string) (report auditReport, findings []string) {
	s.t.Helper()
	report = auditReport{outcome: s.ask(code, flags+" --format json"), flags: flags}
	lines := strings.Split(strings.TrimSpace(report.stdout), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &report); err != nil {
		s.t.Fatal(err)
	}
	return report, lines[:len(lines)-1]
}

// finds is like reportOf, and checks the number of equal results, and all findings.
func (s *auditStage) finds(code int, flags string, equal int, want ...string) auditReport {
	s.t.Helper()
	report, findings := s.reportOf(code, flags)
	var got []string
	for _, line := range findings {
		var f auditFinding
		if err := json.Unmarshal([]byte(line), &f); err != nil {
			s.t.Fatal(err)
		}
		got = append(got, f.brief(s.Prefix))
	}
	gotEqual := 0
	for _, size := range report.Summary.Sizes {
		for _, sink := range size.Sinks {
			gotEqual += sink.Equal
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || gotEqual != equal || report.Summary.Passed != (code == 0) {
		s.t.Fatalf("audit %s finds %d equal and %q, want %d and %q:\n%s", flags, gotEqual, got, equal, want, report.stdout)
	}
	return report
}

// runRepairs runs the commands of a report.
func (s *auditStage) runRepairs(report auditReport) {
	s.t.Helper()
	for _, repair := range report.Summary.Repairs {
		args := strings.Fields(strings.ReplaceAll(repair.Command, "'", ""))
		s.must(args[1:]...)
	}
}

// repair runs the commands of a report. The same audit then has to pass.
func (s *auditStage) repair(report auditReport, equal int, want ...string) {
	s.t.Helper()
	s.runRepairs(report)
	s.wantRepairs(s.finds(0, report.flags, equal, want...), 0)
}

// wantRepairs checks how many commands a report has, and some of its phrases.
func (s *auditStage) wantRepairs(report auditReport, n int, phrases ...string) {
	s.t.Helper()
	if len(report.Summary.Repairs) != n {
		s.t.Errorf("want %d repairs:\n%s", n, report.stdout)
	}
	s.wantPrinted(report.outcome, phrases...)
}
