package audit_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// This file tests the repairs that are right when the audit prints them, and can do harm later. Their sink is compacted, or
// something happens before a script runs them.

func TestAuditOfCompactedTopics(t *testing.T) {
	// Once day 1 has been written again, compaction would keep that day of each group instead of the latest one.
	compacted := func(topic string, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			s.addDays(9)
			s.deploy(lines...)
			s.Configure(s.Prefix+topic, "cleanup.policy", "compact")
			s.add(2, "a")
			s.wantOnlyReviews(fourDays, "The topic MY-"+topic+" is compacted")
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"the sink":             compacted("1d"),
		"the sink of a rollup": compacted("2d", "rollups: [2d]"),
		"the updates topic":    compacted("1d-updates", "updates: {every: 1m}"),
		"the updates topic of a later stage that would react": func(s *auditStage) {
			s.others = with(stageOf("all", "1h", "1d"), revisingForEver)
			s.deploy("window: 1h")
			s.Configure(s.Prefix+"all-updates", "cleanup.policy", "compact")
			s.add(2, "a")
			s.wantOnlyReviews(fourDays, "The topic MY-all-updates is compacted")
		},
		"the sink of another source topic": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(bothTopics, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}")
			s.Configure(s.Prefix+"of-"+s.Prefix+"inner", "cleanup.policy", "compact")
			s.add(2, "a")
			s.repair(s.advises("", "2-3"), 12)
		},
	})
}

// editMeters changes the lookup table in its place, where the commands of an earlier audit find it.
func (s *auditStage) editMeters(old, edited string) {
	s.T.Helper()
	path := filepath.Join(filepath.Dir(s.path()), "meters.csv")
	rows, err := os.ReadFile(path)
	s.Must(err)
	s.Must(os.WriteFile(path, bytes.Replace(rows, []byte(old), []byte(edited), 1), 0o600))
}

func TestChangesBetweenAnAuditAndItsRepair(t *testing.T) {
	const priced = "aggregates: {total: sum(x * meter.factor)}"
	playAudits(t, map[string]func(*auditStage){
		"a late record extends a new session to a stored one": func(s *auditStage) {
			morning := december(7, 10)
			s.Produce(s.event(morning, "c", 10), s.event(morning.Add(10*time.Minute), "c", 20))
			s.addDays(12, 15)
			s.deploy(auditedSource(`where: 'g == "c" || x == 100'`), "window: {session: 50m}", firstSink)
			s.Produce(s.event(morning.Add(90*time.Minute), "c", 1))
			report := s.wantOnlyReviews("", "has window: ")
			s.Produce(s.event(morning.Add(50*time.Minute), "c", 1))
			s.runUnmarkedOf(report)
			s.wantSum(30+100, "first")
		},
		"a late record makes another winner": func(s *auditStage) {
			s.deploy("top: {n: 1, by: total}")
			s.add(2, "b")
			report := s.wantOnlyReviews("", "has top: ")
			s.Produce(s.event(december(2, 12), "a", 1000))
			s.runUnmarkedOf(report)
			s.wantSum(4*240, "1d")
		},
		"a price list without dates is edited": func(s *auditStage) {
			s.meters.sites = map[string]string{"a": "A", "b": "B"}
			s.deploy(auditedSource("lookup: {meter: {file: meters.csv, key: {device: g}}, dated: "+datedMeters+"}"), priced)
			s.add(2, "a")
			report := s.wantOnlyReviews("", "has source.lookup.meter: ")
			s.wantNoPhrase(report, "lookup.dated")
			s.editMeters("b,,B,1,", "b,,B,2,")
			s.runUnmarkedOf(report)
			s.wantSum(4*(24+240), "1d")
		},
		"a price list with dates gets a new price": func(s *auditStage) {
			s.meters.sites = map[string]string{"a": "A", "b": "B"}
			s.deploy(auditedSource("lookup: {meter: "+datedMeters+"}"), priced)
			s.add(2, "a")
			report := s.advises("", "2-3")
			s.editMeters("b,,B,1,", "b,,B,1,\nb,2025-12-06,B,2,")
			s.runUnmarkedOf(report)
			s.wantSum(4*(24+240)+100, "1d")
		},
		"a late record makes having leave out another result": func(s *auditStage) {
			s.deploy("having: total < 300")
			s.add(2, "a")
			report := s.advises("", "2-3")
			s.add(2, "b")
			s.runUnmarkedOf(report)
			s.wantSum(4*(24+240)+100, "1d")
			s.repair(s.advises("", "2-3", "--withdraw"), 7)
		},
	})
}
