package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file tests --topic, and the commands that are printed with it. The pipeline is that of auditstage_test.go, but reads
// the topics MY-in-dome, MY-in-mount and MY-in-wind, each of which has its own sink, such as MY-dome.1d.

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
	s.CreateTopic(s.t, "in-"+name, 1)
	var all []*kgo.Record
	for at := december(1, 0); at.Before(december(5, 12)); at = at.Add(time.Hour) {
		all = append(all, s.reading(name, at, 1))
	}
	s.produce(all...)
}

func (s *auditStage) reading(instrument string, at time.Time, x int) *kgo.Record {
	value := fmt.Appendf(nil, `{"t":%d,"g":"a","x":%d,%q:1}`, at.Unix(), x, instrument)
	return &kgo.Record{Topic: s.Prefix + "in-" + instrument, Timestamp: at, Value: value}
}

// addLate writes a record that adds 100 to a day.
func (s *auditStage) addLate(instrument string, day int) {
	s.produce(s.reading(instrument, december(day, 12).Add(30*time.Minute), 100))
}

// wantWritten compares how many records a function adds to some sinks.
func (s *auditStage) wantWritten(want map[string]int, write func()) {
	s.t.Helper()
	got := map[string]int{}
	for sink := range want {
		got[sink] = -len(s.records(s.Prefix + sink))
	}
	write()
	for sink := range want {
		got[sink] += len(s.records(s.Prefix + sink))
	}
	if !maps.Equal(got, want) {
		s.t.Errorf("the sinks have gained %v records, want %v", got, want)
	}
}

func (s *auditStage) backfills(flags string) outcome {
	args := []string{"backfill", "-f", s.path(), "--from", "2025-12-01", "--to", "2025-12-05"}
	return s.run(append(args, strings.Fields(strings.ReplaceAll(flags, "MY-", s.Prefix))...)...)
}

func (s *auditStage) mustBackfill(flags string) {
	s.t.Helper()
	if o := s.backfills(flags); o.code != 0 {
		s.t.Fatalf("backfill %s exits with %d:\n%s%s", flags, o.code, o.stdout, o.stderr)
	}
}

// wantCommands compares the repairs of a report, from --only on. Those that need a review end with a question mark.
func (s *auditStage) wantCommands(report auditReport, want ...string) {
	s.t.Helper()
	var got []string
	for _, repair := range report.Summary.Repairs {
		_, flags, _ := strings.Cut(strings.ReplaceAll(repair.Command, s.Prefix, ""), "--only ")
		got = append(got, flags+textIf(repair.Review, "?"))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the repairs are %q, want %q:\n%s", got, want, report.stdout)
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

func TestEndToEndSelectedBackfill(t *testing.T) {
	playTopics(t, map[string]func(*auditStage){
		"other sinks stay as they are, and no hash changes": func(s *auditStage) {
			s.deploy("rollups: [2d]")
			s.set("aggregates: {total: sum(x) * 2}") // A backfill then replaces all results that it computes.
			s.wantWritten(map[string]int{"dome.1d": 4, "dome.2d": 1, "mount.1d": 0, "mount.2d": 0, "wind.1d": 4}, func() {
				s.mustBackfill("--overwrite --topic *-dome --topic MY-in-w?nd")
			})
			s.wantWritten(map[string]int{"dome.1d": 0, "dome.2d": 0, "mount.1d": 4, "wind.1d": 0}, func() { s.mustBackfill("--overwrite") })
			s.wantWritten(map[string]int{"mount.1d": 0}, func() { s.mustBackfill("--overwrite --topic *-mount") })
			ofSelection := records.BackfillMark(s.records(s.Prefix + "dome.1d")[4])
			if ofAll := records.BackfillMark(s.records(s.Prefix + "mount.1d")[4]); !slices.Equal(ofSelection, ofAll) {
				s.t.Errorf("with --topic, a result is marked %s, and without it %s", ofSelection, ofAll)
			}
		},
		"withdraw": func(s *auditStage) {
			s.deploy()
			s.set("group_by: x")
			s.wantWritten(map[string]int{"dome.1d": 8, "mount.1d": 0, "wind.1d": 0}, func() {
				s.mustBackfill("--overwrite --withdraw --topic *-dome")
			})
			s.finds(0, "--topic *-dome", 4)
		},
		"a shared sink has all its inputs": func(s *auditStage) {
			s.addInstrument("dome2")
			s.deploy()
			s.mustBackfill("--overwrite --topic *-dome2")
			s.finds(0, "", 12)
			s.finds(0, "--topic *-dome", 4)
		},
		"another sink gets only the selected topics": func(s *auditStage) {
			s.deploy()
			o := s.backfills("--sink MY-trial-{1} --topic *-dome")
			if o.code != 0 || !strings.Contains(o.stdout, "trial-dome") || strings.Contains(o.stdout+o.stderr, "trial-mount") {
				s.t.Errorf("want a backfill of the dome alone, but it exits with %d:\n%s%s", o.code, o.stdout, o.stderr)
			}
			trial := s.records(s.Prefix + "trial-dome")
			if len(trial) != 4 || !strings.Contains(string(trial[0].Value), `"total":24`) {
				s.t.Errorf("want the four days of the dome, but got %v", trial)
			}
		},
		"later stages": func(s *auditStage) {
			s.others = laterStage
			s.deploy()
			for _, name := range []string{"dome", "mount", "wind"} {
				s.addLate(name, 2)
			}
			s.wantWritten(map[string]int{"wind.1d": 1, "both": 0}, func() { s.mustBackfill("--overwrite --topic *-wind") })
			s.wantWritten(map[string]int{"dome.1d": 1, "mount.1d": 0, "both": 1}, func() { s.mustBackfill("--overwrite --topic *-dome") })
			s.finds(0, "--only MY-q", 2)
		},
		"a glob that selects nothing": func(s *auditStage) {
			s.others = laterStage
			s.deploy()
			s.wantWritten(map[string]int{"dome.1d": 0}, func() {
				for _, flags := range []string{"--topic *-dome --topic MY-in-mout", "--topic MY-in", "--only MY-q --topic *-dome"} {
					if o := s.backfills("--overwrite " + flags); o.code != 1 || !strings.Contains(o.stderr, "matches no source topic") {
						s.t.Errorf("backfill %s exits with %d:\n%s", flags, o.code, o.stderr)
					}
				}
			})
			s.says(1, "--topic MY-in-mout", "matches no source topic", "MY-in-mount")
		},
	})
}

func TestEndToEndSelectedAudit(t *testing.T) {
	playTopics(t, map[string]func(*auditStage){
		"a repair writes only what is wrong": func(s *auditStage) {
			s.deploy()
			s.addLate("dome", 1)
			s.addLate("wind", 4)
			s.finds(0, "--topic *-mount", 4)
			report := s.finds(2, "", 10, "dome.1d 1 a different 124/24", "wind.1d 4 a different 124/24")
			s.wantCommands(report,
				"p --topic in-dome --from 2025-12-01 --to 2025-12-02 --overwrite",
				"p --topic in-wind --from 2025-12-04 --to 2025-12-05 --overwrite")
			s.wantWritten(map[string]int{"dome.1d": 1, "mount.1d": 0, "wind.1d": 1}, func() { s.repair(report, 12) })
		},
		"many sinks have a total": func(s *auditStage) {
			s.deploy("rollups: [2d, 3d, 4d]")
			s.addLate("dome", 4)
			o := s.ask(2, "")
			s.wantPrinted(o, "MY-dome.1d", "12 sinks", "are not listed")
			if strings.Contains(o.stdout, "mount.1d") {
				s.t.Errorf("a sink whose results are all equal is listed:\n%s", o.stdout)
			}
			if report, _ := s.reportOf(2, ""); !strings.Contains(report.stdout, "mount.1d") {
				s.t.Errorf("JSON leaves out a sink whose results are all equal:\n%s", report.stdout)
			}
		},
	})
}

func TestEndToEndExplainOfManyTopics(t *testing.T) {
	explain := func(s *auditStage, flags ...string) outcome {
		return s.run(append([]string{"explain", "-f", s.path(), "--at", "2025-12-02"}, flags...)...)
	}
	playTopics(t, map[string]func(*auditStage){
		"results that are alike are counted": func(s *auditStage) {
			for _, name := range strings.Fields("a b c d e f g h") {
				s.addInstrument(name)
			}
			s.deploy("rollups: [2d]")
			s.addLate("wind", 2)
			o := explain(s)
			if first, _, _ := strings.Cut(o.stderr, "\n"); o.code != 2 || !strings.Contains(first, "--for '$topic=") {
				s.t.Errorf("explain exits with %d, and its first note is %q", o.code, first)
			}
			s.wantPrinted(o, "MY-wind.1d", "the source has 25", "9 more results")
			if n := strings.Count(o.stdout, "recomputed"); n != 2 {
				s.t.Errorf("%d results are printed, want 2", n)
			}
			if o := explain(s, "--window", "1d", "--for", "$topic="+s.Prefix+"in-dome"); o.code != 0 || o.stderr != "" || strings.Contains(o.stdout, "in-wind") {
				s.t.Errorf("the explanation of one topic is %+v", o)
			}
			s.wantPrinted(explain(s, "--for", "$topic=typo"), "do not exist")
		},
		"bad records that are alike are counted": func(s *auditStage) {
			for range 25 {
				s.produce(&kgo.Record{Topic: s.Prefix + "in-dome", Timestamp: december(2, 0), Value: []byte("{")})
			}
			s.deploy()
			o := explain(s)
			s.wantPrinted(o, "leave out 5 more bad records whose")
			if n := strings.Count(o.stderr, "is a bad record"); n != 20 {
				s.t.Errorf("%d bad records are named, want 20:\n%s", n, o.stderr)
			}
		},
	})
}

func TestEndToEndEdgesOfASelection(t *testing.T) {
	playTopics(t, map[string]func(*auditStage){
		"a trial that several topics share has all of them": func(s *auditStage) {
			s.deploy()
			first := s.backfills("--sink MY-trial --topic *-dome")
			second := s.backfills("--sink MY-trial")
			trial := s.records(s.Prefix + "trial")
			if second.code == 0 && !strings.Contains(string(trial[len(trial)-1].Value), `"total":72`) {
				s.t.Errorf("the trial ends with %s after\n%s%s", trial[len(trial)-1].Value, first.stdout, second.stdout)
			}
		},
		"an empty glob": func(s *auditStage) {
			s.deploy()
			s.wantWritten(map[string]int{"dome.1d": 0}, func() {
				s.run("backfill", "-f", s.path(), "--from", "2025-12-01", "--to", "2025-12-05", "--overwrite", "--topic", "")
			})
		},
		"a backfill of a topic that no worker has read": func(s *auditStage) {
			s.deploy()
			s.addInstrument("camera")
			if o := s.backfills("--only-missing --topic *-camera"); strings.Contains(o.stderr, "has no offsets") {
				s.t.Errorf("the group is blamed:\n%s", o.stderr)
			}
		},
		"a pattern for the results of another spec": func(s *auditStage) {
			s.deploy()
			s.name = "q"
			s.set("source: {topics: 'MY-*.1d', format: json}", "window: 2d", "aggregates: {total: sum(total)}",
				"sink: {topic: 'MY-of-{topic}-x', partitions: 1, config: {retention.ms: -1}}")
			s.mustBackfill("--sink MY-all-{topic}-x")
			s.mustBackfill("--sink MY-one-{topic}-x --topic MY-dome.1d")
		},
		"the spans of an earlier stage, for a pattern": func(s *auditStage) {
			s.others = `  MY-q:
    source: {topics: 'MY-in-w*', format: json, time: {field: t, unit: s}}
    window: {from: {topic: MY-dome.1d, format: json}, start: {field: window_start, unit: s}, end: {field: window_end, unit: s}, wait: 3d}
    idle: off
    aggregates: {total: sum(x)}
    sink: {topic: MY-sp, partitions: 1, config: {retention.ms: -1}}
`
			s.deploy()
			if o := s.backfills("--overwrite --topic *-dome"); !strings.Contains(o.stdout, s.Prefix+"q: ") {
				s.t.Errorf("the later stage is left out:\n%s%s", o.stdout, o.stderr)
			}
		},
	})
}

// TestEndToEndSelectionChangesNoResult repairs one topic, and then wants a backfill of all to find nothing to do for it.
func TestEndToEndSelectionChangesNoResult(t *testing.T) {
	cases := map[string]func(*auditStage){}
	for name, lines := range map[string][]string{
		"partitions": {"shard: partition", "group_by: [g, $topic, $partition]"},
		"sessions":   {"window: {session: 2h, max: 1d}", "sink: {topic: 'MY-{1}.1d', partitions: 1, config: {retention.ms: -1}}"},
		"hopping":    {"window: {size: 2d, advance: 1d}", "sink: {topic: 'MY-{1}.1d', partitions: 1, config: {retention.ms: -1}}"},
		"updates":    {"updates: 1s", "rollups: [2d]"},
		"counters":   {"aggregates: {total: sum(x), grown: increase(t)}"},
		"unique":     {"source: {regex: 'MY-in-([a-z]+)', format: json, time: {field: t, unit: s}, unique: {by: t, within: 10d}}"},
	} {
		cases[name] = func(s *auditStage) {
			s.deploy(lines...)
			s.addLate("dome", 2)
			report, _ := s.reportOf(2, "")
			s.wantWritten(map[string]int{"mount.1d": 0, "wind.1d": 0}, func() { s.runRepairs(report) })
			s.reportOf(0, "")
			s.mustBackfill("--overwrite --withdraw --topic *-dome")
			s.wantWritten(map[string]int{"dome.1d": 0}, func() { s.mustBackfill("--overwrite --withdraw") })
			s.produce(&kgo.Record{Topic: s.Prefix + "in-wind", Value: []byte("{")})
			s.reportOf(0, "--topic *-dome")
		}
	}
	playTopics(t, cases)
}
