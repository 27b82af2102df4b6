package audit_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests the repairs of a pipeline with several sinks. It is that of stage_test.go, but reads the topics MY-in-dome,
// MY-in-mount and MY-in-wind, each of which has its own sink, such as MY-dome.1d.

var instruments = []string{"dome", "mount", "wind"}

// playTopics is playAudits for these topics. Each has the records of group a, and a field that the others lack.
func playTopics(t *testing.T, cases map[string]func(*auditStage)) {
	for name, play := range cases {
		cases[name] = func(s *auditStage) {
			s.set("source: {regex: 'MY-in-([a-z]+)[0-9]*', format: json, time: {field: t, unit: s}}",
				"sink: {topic: 'MY-{1}.{size}', partitions: 1, config: {retention.ms: -1}}")
			for _, name := range instruments {
				s.addInstrument(name)
			}
			play(s)
		}
	}
	playAudits(t, cases)
}

func (s *auditStage) addInstrument(name string) {
	s.CreateTopic(s.T, "in-"+name, 1)
	var all []*kgo.Record
	for at := december(1, 0); at.Before(december(5, 12)); at = at.Add(time.Hour) {
		all = append(all, s.reading(name, at, 1))
	}
	s.Produce(all...)
}

func (s *auditStage) reading(instrument string, at time.Time, x int) *kgo.Record {
	value := fmt.Appendf(nil, `{"t":%d,"g":"a","x":%d,%q:1}`, at.Unix(), x, instrument)
	return &kgo.Record{Topic: s.Prefix + "in-" + instrument, Timestamp: at, Value: value}
}

// addLate writes a record that adds 100 to a day.
func (s *auditStage) addLate(instrument string, day int) {
	s.Produce(s.reading(instrument, december(day, 12).Add(30*time.Minute), 100))
}

// wantWritten compares how many records a function adds to some sinks.
func (s *auditStage) wantWritten(want map[string]int, write func()) {
	s.T.Helper()
	got := map[string]int{}
	for sink := range want {
		got[sink] = -len(s.Records(s.Prefix + sink))
	}
	write()
	for sink := range want {
		got[sink] += len(s.Records(s.Prefix + sink))
	}
	if !maps.Equal(got, want) {
		s.T.Errorf("the sinks have gained %v records, want %v", got, want)
	}
}

// wantCommands compares the repairs of a report, from --only on. Those that need a review end with a question mark.
func (s *auditStage) wantCommands(report auditReport, want ...string) {
	s.T.Helper()
	var got []string
	for _, repair := range report.Summary.Repairs {
		_, flags, _ := strings.Cut(strings.ReplaceAll(repair.Command, s.Prefix, ""), "--only ")
		if repair.Review {
			flags += "?"
		}
		got = append(got, flags)
	}
	if !slices.Equal(got, want) {
		s.T.Errorf("the repairs are %q, want %q:\n%s", got, want, report.text)
	}
}

// laterStage adds up the days of the dome and the mount over two days.
const laterStage = `  MY-q:
    source: {topics: [MY-dome.1d, MY-mount.1d], format: json}
    window: 2d
    idle: off
    group_by: g
    aggregates: {total: sum(total)}
    sink: {topic: MY-both, partitions: 1, config: {retention.ms: -1}}
`

func TestEndToEndAuditOfSeveralSinks(t *testing.T) {
	playTopics(t, map[string]func(*auditStage){
		"topics with the same windows share a command": func(s *auditStage) {
			s.deploy()
			s.addLate("dome", 2)
			s.addLate("wind", 2)
			report := s.ask(fails, "")
			s.wantCommands(report, "p --topic in-dome --topic in-wind --from 2025-12-02 --to 2025-12-03 --overwrite")
			report = s.ask(fails, "--topic *-wind")
			s.wantCommands(report, "p --topic in-wind --from 2025-12-02 --to 2025-12-03 --overwrite")
			s.addLate("mount", 2)
			report = s.ask(fails, "")
			s.wantCommands(report, "p --from 2025-12-02 --to 2025-12-03 --overwrite")
		},
		"the risk of one topic stays with that topic": func(s *auditStage) {
			s.deploy()
			s.Produce(&kgo.Record{Topic: s.Prefix + "in-dome", Timestamp: december(2, 0), Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":[]}`, december(2, 0).Unix())})
			s.addLate("dome", 2)
			s.addLate("mount", 2)
			s.addLate("mount", 3)
			s.addLate("wind", 1)
			s.addLate("wind", 3)
			report := s.ask(fails, "")
			s.wantCommands(report,
				"p --topic in-mount --topic in-wind --from 2025-12-01 --to 2025-12-04 --overwrite",
				"p --topic in-dome --from 2025-12-02 --to 2025-12-03 --overwrite?")
		},
		"a shared command takes in no window that needs a review": func(s *auditStage) {
			s.deploy()
			s.Produce(&kgo.Record{Topic: s.Prefix + "in-dome", Timestamp: december(2, 0), Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":[]}`, december(2, 0).Unix())})
			s.addLate("dome", 1)
			s.addLate("wind", 1)
			s.addLate("wind", 2)
			report := s.ask(fails, "")
			s.wantCommands(report,
				"p --topic in-dome --from 2025-12-01 --to 2025-12-02 --overwrite",
				"p --topic in-wind --from 2025-12-01 --to 2025-12-03 --overwrite",
				"p --topic in-dome --from 2025-12-02 --to 2025-12-03 --overwrite?")
		},
		"a new topic is not repaired with the others": func(s *auditStage) {
			s.deploy()
			for _, name := range instruments {
				s.addLate(name, 2)
			}
			s.addInstrument("camera")
			report := s.ask(fails, "")
			s.wantCommands(report, "p --topic in-dome --topic in-mount --topic in-wind --from 2025-12-02 --to 2025-12-03 --overwrite")
		},
		"later stages": func(s *auditStage) {
			s.others = laterStage
			s.deploy()
			s.addLate("dome", 2)
			s.finds(passes, "--topic *-wind", 4)
			report := s.ask(fails, "--topic *-dome")
			s.wantCommands(report,
				"p --topic in-dome --from 2025-12-02 --to 2025-12-03 --overwrite",
				"q --from 2025-12-02 --to 2025-12-04 --overwrite --withdraw?")
			s.wantPhrases(report, "not all results in MY-mount.1d")
			report = s.ask(fails, "")
			s.wantWritten(map[string]int{"dome.1d": 1, "mount.1d": 0, "both": 1}, func() { s.repair(report, 14) })
		},
		"neighbouring windows of two topics share no command": func(s *auditStage) {
			s.deploy()
			s.addLate("dome", 1)
			s.addLate("wind", 2)
			s.wantCommands(s.ask(fails, ""),
				"p --topic in-dome --from 2025-12-01 --to 2025-12-02 --overwrite",
				"p --topic in-wind --from 2025-12-02 --to 2025-12-03 --overwrite")
		},
		"a withheld backfill names its topics": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(amount)}")
			s.advises("--topic *-dome", "", noRepair+" for MY-p (MY-in-dome) from 2025-12-01 to 2025-12-05")
		},
		"a topic that no worker has read": func(s *auditStage) {
			s.deploy()
			s.addInstrument("camera")
			s.says(fails, fourDays, "no worker has found its source")
			s.says(fails, fourDays+" --topic *-camera", "MY-camera.1d does not exist")
		},
		"the source of a revised input is deleted": func(s *auditStage) {
			s.others = laterStage
			s.deploy("updates: {revise: 3650d}")
			s.addLate("dome", 2)
			s.deploy()
			s.DeleteByHand("in-dome")
			s.set("aggregates: {total: sum(x), more: 'sum(x)'}")
			report := s.ask(fails, "")
			for _, repair := range report.Summary.Repairs {
				if strings.Contains(repair.Command, "--only "+s.Prefix+"p --from") {
					s.T.Errorf("%s rewrites two healthy sinks, and not the wrong one", repair.Command)
				}
			}
		},
	})
}
