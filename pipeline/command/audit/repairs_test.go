package audit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests which repairs an audit suggests, and which of them it marks for review.

// put writes a record of group a with some further fields to a partition of a topic.
func (s *auditStage) put(topic string, partition int32, at time.Time, fields string) {
	value := fmt.Appendf(nil, `{"t":%d,"g":"a",%s}`, at.Unix(), fields)
	s.Produce(&kgo.Record{Topic: s.Prefix + topic, Partition: partition, Timestamp: at, Value: value})
}

// putDays writes such a record at noon on each of some days.
func (s *auditStage) putDays(topic string, first, last int, fields string) {
	for day := first; day <= last; day++ {
		s.put(topic, 0, december(day, 12), fields)
	}
}

const (
	noRepair   = "No backfill is suggested"
	bothTopics = "source: {topics: [MY-in, MY-inner], format: json, time: {field: t, unit: s}}"
	byPattern  = "source: {topics: MY-in*, format: json, time: {field: t, unit: s}}"
)

func TestAuditAfterAnEdit(t *testing.T) {
	renameField := func(s *auditStage) {
		s.deploy()
		s.putDays("in", 5, 8, `"amount":10`)
		s.deploy("aggregates: {total: sum(amount)}")
	}
	playAudits(t, map[string]func(*auditStage){
		"no edit": func(s *auditStage) {
			s.deploy()
			s.deploy(auditedSource("dismiss: MY-in/0/99999"), "description: Neither changes a value.")
			s.add(1, "a")
			s.add(3, "c")
			s.repair(s.advises("", "1-4", needsNone), 9)
		},
		// Both specs have the same hashes, so only the values show that they differ.
		"the old default of min_sample_size": func(s *auditStage) {
			s.deploy("operations: [stdev]", "min_sample_size: 2", "small_sample: first_value")
			s.put("in", 0, december(6, 1), `"x":21.5`)
			s.put("in", 0, december(8, 1), `"x":21.5`)
			s.deploy()
			delete(s.settings, "min_sample_size")
			delete(s.settings, "small_sample")
			s.advises("--from 2025-12-06 --to 2025-12-07", "6-7 review", "other defaults")
		},
		"the old default has kept a result out": func(s *auditStage) {
			s.deploy("operations: [stdev]", "min_sample_size: 2", "small_sample: first_value", "having: (stdev_x ?? 0) == 0")
			s.put("in", 0, december(6, 1), `"x":21.5`)
			s.put("in", 0, december(8, 1), `"x":21.5`)
			s.deploy()
			delete(s.settings, "min_sample_size")
			delete(s.settings, "small_sample")
			s.advises("--from 2025-12-06 --to 2025-12-07", "6-7 review", "other defaults")
		},
		"numeric strings may have kept a result out": func(s *auditStage) {
			s.deploy("operations: [sum]", "having: sum_x > 30")
			s.put("in", 0, december(2, 1), `"x":"30"`)
			s.advises("--from 2025-12-02 --to 2025-12-03", "2-3 review", "other defaults")
		},
		"other values from the same records": func(s *auditStage) {
			s.deploy()
			s.falsify("1d", `"total":24`, `"total":25`)
			s.advises("", "2-3 review", "same number of records")
			s.add(2, "b")
			s.advises("", "2-3 review", "same number of records")
		},
		"a field is renamed": func(s *auditStage) {
			renameField(s)
			s.advises("", "", noRepair, "from 2025-12-01 to 2025-12-05", "??")
			s.put("in", 0, december(6, 1), `"amount":7`)
			s.advises("", "6-7", noRepair)
		},
		"a late record has the new name": func(s *auditStage) {
			s.set(auditedSource(onlyGroupA))
			renameField(s)
			s.put("in", 0, december(1, 1), `"amount":7`)
			s.advises("", "1-2 review", needsReview, "change 1 result", noRepair)
			s.deploy("aggregates: {total: 'sum(x ?? amount)'}")
			s.finds(fails, fourDays, 3, "1d 1 a different 31/24")
		},
		"the edit is not deployed": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(x) * 2}")
			s.advises("", "1-5 review", needsReview, "change 8 results")
		},
		"the edit is taken back": func(s *auditStage) {
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.add(6, "a")
			s.deploy("aggregates: {total: sum(x)}")
			s.add(7, "a")
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.advises("--from 2025-12-05", "5-6 review")
		},
		"a backfill has applied the edit": func(s *auditStage) {
			s.deploy()
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.repair(s.advises("", "1-5 review"), 8)
			s.add(2, "a")
			s.add(3, "c")
			s.advises("", "2-4")
		},
		"a revision has applied the edit": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.falsify("1d-updates", `"total":248`, `"total":249`)
			s.advises("--from 2025-12-02 --to 2025-12-03", "2-3 review")
		},
		"a revision has applied another spec": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.set("aggregates: {total: sum(x)}")
			s.advises(fourDays, "2-3 review", "another version of the spec")
		},
		"a backfill has applied another spec": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(x) * 2}")
			s.backfill("--from 2025-12-02 --to 2025-12-03 --overwrite")
			s.set("aggregates: {total: sum(x)}")
			s.add(1, "a")
			s.add(3, "a")
			s.advises("", "1-2, 2-3 review, 3-4")
		},
		"a backfill has read another topic": func(s *auditStage) {
			s.deploy()
			s.CreateTopic(s.T, "cleaned", 1)
			s.putDays("cleaned", 1, 5, `"x":23`)
			s.set(strings.Replace(auditedSource(""), "MY-in", "MY-cleaned", 1))
			s.backfill("--from 2025-12-02 --to 2025-12-03 --overwrite --withdraw")
			s.set(auditedSource(""))
			s.advises("", "2-3 review", "other topics")
		},
		"the pipeline starts over on another topic": func(s *auditStage) {
			s.deploy(auditedSource(onlyGroupA))
			s.CreateTopic(s.T, "next", 1)
			s.putDays("next", 1, 1, `"x":0`)
			s.putDays("next", 5, 8, `"x":24`)
			s.set(strings.Replace(auditedSource(onlyGroupA), "MY-in", "MY-next", 1))
			s.work("--start earliest")
			for range 25 {
				s.putDays("next", 2, 2, `"x":0`)
			}
			s.advises("--from 2025-12-02 --to 2025-12-03", "2-3 review", "other topics")
			s.put("next", 0, december(6, 1), `"x":1`)
			s.advises("--from 2025-12-06", "6-7")
		},
		"the topic is recreated after a backfill": func(s *auditStage) {
			s.deploy(auditedSource(onlyGroupA))
			s.add(2, "a")
			s.repair(s.advises("", "2-3"), 4)
			s.DeleteByHand("in")
			s.CreateTopic(s.T, "in", 1)
			s.putDays("in", 1, 1, `"x":0`)
			s.putDays("in", 5, 8, `"x":24`)
			s.work("--start earliest")
			for range 26 {
				s.putDays("in", 2, 2, `"x":0`)
			}
			s.advises("--from 2025-12-02 --to 2025-12-03", "2-3 review", "other topics")
		},
		"a shard of one of two topics is revised": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 7, `"x":24`)
			s.add(7, "a")
			s.others = stageOf("all", "1d", "1d")
			s.deploy(bothTopics, "shard: partition", "group_by: [$topic, $partition, g]", revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.advises(fourDays, "2-3, 2-3")
		},
		"a table is edited": func(s *auditStage) {
			s.meters.sites = map[string]string{"a": "A", "b": "B"}
			s.deploy(auditedSource("lookup: {meter: "+datedMeters+"}"), "group_by: meter.site")
			s.meters.remark = "which the spec does not read"
			s.deploy()
			s.add(2, "a")
			s.advises("", "2-3")
			s.meters.sites["b"] = "C"
			s.deploy()
			s.advises("", "1-5 review")
		},
		"a topic is retired": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(bothTopics)
			s.set(auditedSource(""))
			s.advises("", "1-5 review", needsReview)
			s.deploy()
			s.advises("", "1-5 review", needsReview)
		},
		"a window was open when a topic was retired": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(bothTopics)
			s.add(6, "a")
			s.deploy(auditedSource(""))
			s.advises("--from 2025-12-05", "5-6 review", "windows-partial")
			s.add(5, "c")
			s.advises("--from 2025-12-05 --allow windows-partial", "5-6 review", "lose the warning")
			s.wantNoPhrase(s.ask(fails, "--from 2025-12-05 --complete-from 2025-12-05"), "lose the warning")
		},
		"a topic joins": func(s *auditStage) {
			s.deploy(byPattern)
			s.backfill("--overwrite")
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.advises("", "1-5 review")
			s.deploy()
			s.repair(s.advises("", "1-5 review"), 8)
			s.add(2, "a")
			s.advises("", "2-3")
		},
		"a topic with its own sink joins": func(s *auditStage) {
			s.deploy(byPattern, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}")
			s.CreateTopic(s.T, "inner", 1)
			s.says(passes, fourDays, "8 equal", "MY-inner")
			s.putDays("inner", 1, 5, `"x":24`)
			s.says(fails, fourDays, "8 equal", "1 unchecked", "MY-of-MY-inner does not exist")
			s.deploy()
			s.add(2, "a")
			s.advises("", "2-3")
		},
		"a topic is deleted": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(byPattern)
			s.DeleteByHand("inner")
			for range 2 {
				if report := s.advises("", "", "has been deleted"); strings.Contains(report.text, "--complete-from") {
					s.T.Errorf("--complete-from would lead to a lower total:\n%s", report.text)
				}
				s.advises("--complete-from 2025-12-01", "", noRepair, "has been deleted")
				s.deploy()
			}
		},
		"an aggregate is renamed": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(x), most: max(x)}")
			s.says(passes, "", "uncompared field: most")
			s.set("aggregates: {billed: sum(x)}")
			s.advises("", "", "--allow field-removed")
			s.says(passes, "--allow field-removed", "uncompared field: billed")
			s.set("aggregates: {billed: sum(amount)}")
			s.advises("", "", "--allow field-removed")
		},
		"an aggregate in line protocol is renamed": func(s *auditStage) {
			s.deploy(auditedSink("format: influx"))
			s.set("aggregates: {billed: sum(amount)}")
			s.advises("", "", "--allow field-removed")
		},
	})
}

func TestAuditOfSkippedWindows(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"the spec has a start": func(s *auditStage) {
			s.deploy("start: 2025-12-03T00:00:00Z")
			s.says(passes, "", "4 equal", "before 2025-12-03")
			s.advises(fourDays, "1-3 review")
			s.backfill("--overwrite")
			s.says(passes, "", "8 equal")
		},
	})
}
