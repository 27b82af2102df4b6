package audit_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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

func TestRetriesBetweenAnAuditAndItsRepair(t *testing.T) {
	const ofAllDays = 4 * 1152
	// Each day has 1,152 orders of 1, in the partition 0. Deduplication forgets ids only after some blocks of records.
	deployOrders := func(s *auditStage, partitions int32, within string, lines ...string) {
		s.CreateTopic(s.T, "orders", partitions)
		s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: id, within: " + within + "}}")
		var all []*kgo.Record
		for i := range 5000 {
			at := december(1, 0).Add(time.Duration(i) * 75 * time.Second)
			all = append(all, &kgo.Record{Topic: s.Prefix + "orders", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":1,"id":%d}`, at.Unix(), i)})
		}
		s.Produce(all...)
		for partition := range partitions {
			s.put("orders", partition, december(5, 12), fmt.Sprintf(`"x":1,"id":"last%d"`, partition))
		}
		s.deploy(lines...)
	}
	addLate := func(s *auditStage, day int) {
		s.put("orders", 0, december(day, 23), fmt.Sprintf(`"x":7,"id":"late%d"`, day))
	}
	retryFirstOf := func(s *auditStage, day int, partition int32) {
		s.put("orders", partition, december(day, 0), fmt.Sprint(`"x":1,"id":`, (day-1)*1152))
	}
	wantRefusal := func(s *auditStage, report auditReport) {
		s.T.Helper()
		err := s.tryBackfill(strings.TrimPrefix(report.Summary.Repairs[0].Command, "aggrun backfill "))
		if err == nil || !strings.Contains(err.Error(), "would count twice") || !strings.Contains(err.Error(), s.Prefix+"orders/") {
			s.T.Errorf("the repair ends with %v, want a refusal that names the record", err)
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"in another partition": func(s *auditStage) {
			deployOrders(s, 2, "9d")
			addLate(s, 2)
			report := s.advises("", "2-3")
			retryFirstOf(s, 2, 1)
			wantRefusal(s, report)
			s.wantSum(ofAllDays, "1d")
			s.advises("", "", noRepair, "--allow repeats-missed")
			s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: [$partition, id], within: 9d}}")
			s.backfill("--overwrite")
			s.wantSum(ofAllDays+7+1, "1d")
		},
		"in another shard": func(s *auditStage) {
			deployOrders(s, 2, "9d", "shard: partition", "group_by: [g, $partition]")
			addLate(s, 2)
			report := s.advises("", "2-3")
			retryFirstOf(s, 2, 1)
			wantRefusal(s, report)
			s.wantSum(ofAllDays, "1d")
		},
		"after within": func(s *auditStage) {
			deployOrders(s, 1, "20h")
			addLate(s, 4)
			report := s.advises("", "4-5")
			retryFirstOf(s, 4, 0)
			wantRefusal(s, report)
			s.wantSum(ofAllDays, "1d")
			s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: id, within: 9d}}")
			s.backfill("--overwrite")
			s.wantSum(ofAllDays+7, "1d")
		},
		"of an id that a later event has used again": func(s *auditStage) {
			deployOrders(s, 1, "20h")
			s.put("orders", 0, december(4, 23), fmt.Sprint(`"x":7,"id":`, 3*1152))
			report := s.advises("", "4-5")
			retryFirstOf(s, 4, 0)
			wantRefusal(s, report)
			s.wantSum(ofAllDays, "1d")
		},
		"that would make having leave out a right result": func(s *auditStage) {
			deployOrders(s, 2, "9d", "having: count <= 1152")
			addLate(s, 2)
			addLate(s, 4)
			report := s.advises("", "2-5", "--withdraw")
			retryFirstOf(s, 3, 1)
			wantRefusal(s, report)
			s.wantSum(ofAllDays, "1d")
		},
		"among more ids than can be compared": func(s *auditStage) {
			deployOrders(s, 1, "20h")
			addLate(s, 1) // No id can be forgotten before this record has been read.
			retryFirstOf(s, 4, 0)
			s.set("max_samples: 9000") // That is 3,000 ids, which is enough for deduplication, but not for four days.
			err := s.tryBackfill("--overwrite")
			if err == nil || !strings.Contains(err.Error(), "more ids than max_samples") {
				s.T.Errorf("the repair ends with %v, want a refusal that names the limit", err)
			}
			s.wantSum(ofAllDays, "1d")
		},
		"none, among ids that fit once the old ones are forgotten": func(s *auditStage) {
			deployOrders(s, 1, "20h")
			addLate(s, 4)
			s.set("max_samples: 12000")
			s.backfill("--overwrite")
			s.wantSum(ofAllDays+7, "1d")
		},
		"that unique removes": func(s *auditStage) {
			deployOrders(s, 2, "9d")
			addLate(s, 2)
			report := s.advises("", "2-3")
			retryFirstOf(s, 2, 0)
			s.runUnmarkedOf(report)
			s.wantSum(ofAllDays+7, "1d")
		},
		"in another window": func(s *auditStage) {
			deployOrders(s, 2, "9d")
			addLate(s, 2)
			report := s.advises("", "2-3")
			retryFirstOf(s, 1, 1)
			s.runUnmarkedOf(report)
			s.wantSum(ofAllDays+7, "1d")
		},
		"a formula can be corrected where the workers have counted a retry": func(s *auditStage) {
			deployOrders(s, 2, "9d")
			s.put("orders", 1, december(5, 12), `"x":1,"id":"last0"`)
			s.put("orders", 0, december(6, 1), `"x":1,"id":"next0"`)
			s.put("orders", 1, december(6, 1), `"x":1,"id":"next1"`)
			s.deploy()
			s.set("aggregates: {total: sum(2 * x)}")
			s.backfill("--overwrite")
			s.wantSum(2*(5000+3), "1d")
		},
	})
}
