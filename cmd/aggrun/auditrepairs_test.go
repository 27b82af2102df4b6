package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests which repairs an audit prints, and which of them it marks for review. The cases that need a clock are in
// pipeline/kafka.

// advises checks the exit code 2, the backfills of an audit and some phrases. A backfill is given by its days, as in "2-3" or
// "1-5 review", and wanted has them with commas in between.
func (s *auditStage) advises(flags, wanted string, phrases ...string) auditReport {
	s.t.Helper()
	report, _ := s.reportOf(2, flags)
	var got []string
	for _, repair := range report.Summary.Repairs {
		args := strings.Fields(repair.Command)
		dayOf := func(flag string) string {
			return strings.TrimLeft(strings.TrimPrefix(args[slices.Index(args, flag)+1], "2025-12-"), "0")
		}
		got = append(got, dayOf("--from")+"-"+dayOf("--to")+textIf(repair.Review, " review"))
	}
	if strings.Join(got, ", ") != wanted {
		s.t.Errorf("audit %s advises %q, want %q:\n%s", flags, got, wanted, report.stdout)
	}
	s.says(2, flags, phrases...)
	return report
}

// put writes a record of group a with some further fields to a partition of a topic.
func (s *auditStage) put(topic string, partition int32, at time.Time, fields string) {
	value := fmt.Appendf(nil, `{"t":%d,"g":"a",%s}`, at.Unix(), fields)
	s.produce(&kgo.Record{Topic: s.Prefix + topic, Partition: partition, Timestamp: at, Value: value})
}

// putDays writes such a record at noon on each of some days.
func (s *auditStage) putDays(topic string, first, last int, fields string) {
	for day := first; day <= last; day++ {
		s.put(topic, 0, december(day, 12), fields)
	}
}

const (
	needsReview = "may be right"
	noRepair    = "No backfill is suggested"
	bothTopics  = "source: {topics: [MY-in, MY-inner], format: json, time: {field: t, unit: s}}"
	byPattern   = "source: {topics: MY-in*, format: json, time: {field: t, unit: s}}"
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
			s.repair(s.advises("", "1-4", "To correct these results"), 9)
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
			s.finds(2, fourDays, 3, "1d 1 a different 31/24")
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
		"a backfill has applied another spec": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(x) * 2}")
			s.must("backfill", "-f", s.path(), "--from", "2025-12-02", "--to", "2025-12-03", "--overwrite")
			s.set("aggregates: {total: sum(x)}")
			s.add(1, "a")
			s.add(3, "a")
			s.advises("", "1-2, 2-3 review, 3-4")
		},
		"a table is edited": func(s *auditStage) {
			s.tables.sites = map[string]string{"a": "A", "b": "B"}
			s.deploy(auditedSource("lookup: {meter: {file: meters.csv, key: {device: g}}}"), "group_by: meter.site")
			s.tables.remark = "which the spec does not read"
			s.deploy()
			s.add(2, "a")
			s.advises("", "2-3")
			s.tables.sites["b"] = "C"
			s.deploy()
			s.advises("", "1-5 review")
		},
		"a topic is retired": func(s *auditStage) {
			s.CreateTopic(s.t, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(bothTopics)
			s.set(auditedSource(""))
			s.advises("", "1-5 review", needsReview)
			s.deploy()
			s.advises("", "1-5 review", needsReview)
		},
		"a topic joins": func(s *auditStage) {
			s.deploy(byPattern)
			s.overwrite(s.path())
			s.CreateTopic(s.t, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.advises("", "1-5 review")
			s.deploy()
			s.repair(s.advises("", "1-5 review"), 8)
			s.add(2, "a")
			s.advises("", "2-3")
		},
		"a topic with its own sink joins": func(s *auditStage) {
			s.deploy(byPattern, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}")
			s.CreateTopic(s.t, "inner", 1)
			s.says(0, fourDays, "8 equal", "MY-inner")
			s.putDays("inner", 1, 5, `"x":24`)
			s.says(2, fourDays, "8 equal", "unchecked", "MY-of-MY-inner does not exist")
			s.deploy()
			s.add(2, "a")
			s.advises("", "2-3")
		},
		"a topic is deleted": func(s *auditStage) {
			s.CreateTopic(s.t, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy(byPattern)
			s.deleteByHand("inner")
			for range 2 {
				if report := s.advises("", "", "has been deleted"); strings.Contains(report.stdout, "--complete-from") {
					s.t.Errorf("--complete-from would lead to a lower total:\n%s", report.stdout)
				}
				s.advises("--complete-from 2025-12-01", "", noRepair, "has been deleted")
				s.deploy()
			}
		},
		"an aggregate is renamed": func(s *auditStage) {
			s.deploy()
			s.set("aggregates: {total: sum(x), most: max(x)}")
			s.says(0, "", "The audit passed", "apart from the field most")
			s.set("aggregates: {billed: sum(x)}")
			s.advises("", "", "--allow field-removed")
			s.says(0, "--allow field-removed", "apart from the field billed")
			s.set("aggregates: {billed: sum(amount)}")
			s.advises("", "", "--allow field-removed")
		},
	})
}

func TestAuditOfWhatABackfillWrites(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"a longer window has a worse result": func(s *auditStage) {
			s.deploy("rollups: [4d]", "window: {size: 1d, timezone: UTC}")
			s.add(9, "a")
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.add(14, "a")
			s.deploy()
			s.add(4, "a")
			s.add(5, "a")
			s.add(9, "a")
			s.advises("--from 2025-12-02", "2-6 review, 6-10")
		},
		"a size is not audited": func(s *auditStage) {
			s.add(9, "a")
			s.deploy("rollups: [4d]")
			s.add(4, "a")
			s.advises("--window 1d", "4-5")
			s.advises("--window 4d", "2-6 review", "not audited")
		},
		"top has another winner": func(s *auditStage) {
			s.deploy("top: {n: 1, by: total}")
			s.produce(s.event(december(2, 12), "a", 1000))
			s.repair(s.advises("", "2-3", "--withdraw"), 4)
		},
		"a second stage": func(s *auditStage) {
			s.others = "  MY-all: {source: {topics: MY-1d, format: json}, window: 1d, aggregates: {total: sum(total)}, " +
				"sink: {topic: MY-all, config: {retention.ms: -1}}}"
			s.add(6, "a")
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.advises(fourDays, "2-3, 2-3")
			s.advises(fourDays+" --only MY-all", "2-3 review, 2-3 review", "not audited")
		},
		"a counter": func(s *auditStage) {
			s.CreateTopic(s.t, "meter", 1)
			s.put("meter", 0, december(1, 1), `"x":1000`)
			s.put("meter", 0, december(1, 2), `"x":1010`)
			s.putDays("meter", 2, 3, `"x":1100`)
			s.deploy(strings.Replace(auditedSource(""), "MY-in", "MY-meter", 1), "aggregates: {total: increase(x)}")
			s.put("meter", 0, december(1, 3), `"x":1090`)
			s.advises("--from 2025-12-02", "2-3 review", "before 2025-12-02", "after 2025-12-03", "--from earliest --to latest")
			s.repair(s.advises("", "1-3 review"), 2)
		},
		"a gauge holds a sample that has expired": func(s *auditStage) {
			s.put("in", 0, december(5, 12), `"x":1`)
			s.produce(s.event(december(5, 13), "c", 100))
			s.fillHours(december(5, 14), december(9, 0))
			s.produce(s.event(december(8, 16), "c", 1))
			s.add(10, "a")
			s.deploy("aggregates: {total: time_weighted_mean(x)}", "max_gap: 3650d")
			s.removeOlderThan(s.Prefix+"in", december(6, 6))
			s.advises("--from 2025-12-08 --to 2025-12-09", "", "max_gap (3650d)")
			s.advises("--from 2025-12-08 --to 2025-12-09 --complete-from earliest", "", noRepair, "max_gap")
		},
	})
}

// withoutSchema returns a proxy for the source registry that has lost the schema with an id.
func (s *auditStage) withoutSchema(id int) string {
	target, err := url.Parse(s.SourceRegistry)
	if err != nil {
		s.t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == fmt.Sprintf("/schemas/ids/%d", id) {
			http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.t.Cleanup(server.Close)
	return server.URL
}

func TestAuditOfRejectedAndRepeatedRecords(t *testing.T) {
	byID := func(s *auditStage, within string) {
		s.CreateTopic(s.t, "orders", 1)
		s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: id, within: " + within + "}}")
		var all []*kgo.Record
		for i := range 5000 { // Deduplication forgets ids only after some blocks of records.
			at := december(1, 0).Add(time.Duration(i) * 75 * time.Second)
			all = append(all, &kgo.Record{Topic: s.Prefix + "orders", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":1,"id":%d}`, at.Unix(), i)})
		}
		s.produce(all...)
		s.deploy()
	}
	playAudits(t, map[string]func(*auditStage){
		"a schema is deleted": func(s *auditStage) {
			const fields = `{"type":"record","name":"R","fields":[{"name":"g","type":"string"},{"name":"x","type":%q}]}`
			topic := s.CreateTopic(s.t, "avro", 1)
			old, oldID := s.register(topic, fmt.Sprintf(fields, "int"))
			next, nextID := s.register(topic, fmt.Sprintf(fields, "long"))
			for day := 1; day <= 3; day++ {
				s.produce(&kgo.Record{Topic: topic, Timestamp: december(day, 1), Value: s.value(old, oldID, map[string]any{"g": "a", "x": 20})})
				s.produce(&kgo.Record{Topic: topic, Timestamp: december(day, 2), Value: s.value(next, nextID, map[string]any{"g": "a", "x": 20})})
			}
			s.deploy("source: MY-avro")
			s.advises("--source-registry "+s.withoutSchema(oldID), "", noRepair, "rejects records")
		},
		"a dismissed record can be read": func(s *auditStage) {
			position := s.addBad(december(5, 12), fmt.Sprintf(`{"t":%d,"g":"a","x":"12,5"}`, december(5, 12).Unix()))
			s.put("in", 0, december(5, 12), `"x":12.5`)
			s.add(6, "a")
			s.deploy(auditedSource("dismiss: " + position))
			s.deploy(`aggregates: {total: 'sum(number(replace(x, ",", ".")))'}`)
			s.says(0, fourDays, "8 equal")
			s.advises("", "", noRepair, position, "--allow dismissed-readable")
			s.repair(s.advises("--allow dismissed-readable", "5-6 review"), 10)
			s.advises("", "", "10 equal", "--allow dismissed-readable")
		},
		"a retry comes in a new partition": func(s *auditStage) {
			byID(s, "1h")
			s.grow("orders", 2)
			s.put("orders", 1, december(5, 12), `"x":1,"id":"new"`)
			s.deploy()
			s.put("orders", 0, december(5, 7), `"x":1,"id":"on time"`)
			s.says(0, "", "4 equal")
			s.put("orders", 1, december(1, 0), `"x":1,"id":0`)
			s.advises("", "", noRepair, "--allow repeats-missed")
			s.says(0, "--from 2025-12-03", "2 equal")
		},
		"both copies of a retry were counted": func(s *auditStage) {
			s.CreateTopic(s.t, "orders", 2)
			for partition := range int32(2) {
				s.put("orders", partition, december(1, 1), `"x":1,"id":1`)
				s.put("orders", partition, december(2, 1), fmt.Sprint(`"x":1,"id":`, 2+partition))
			}
			s.deploy("source: {topics: MY-orders, format: json, unique: id}")
			s.advises("", "", "1 equal", "MY-orders/", "--allow repeats-missed")
			s.says(0, "--allow repeats-missed", "1 equal")
		},
		"an id is constant": func(s *auditStage) {
			s.deploy(auditedSource("unique: {by: g, within: 30d}"))
			s.says(0, "", "id-reused")
			s.add(2, "c")
			s.advises("", "2-3 review")
		},
		"an order is later than within": func(s *auditStage) {
			byID(s, "1h")
			s.put("orders", 0, december(1, 1), `"x":1,"id":"late"`)
			s.advises("", "", noRepair, "raise unique.within to")
			s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: id, within: 9d}}")
			s.repair(s.advises("", "1-2 review"), 4)
		},
		"a window has had a bad record": func(s *auditStage) {
			s.addBad(december(5, 12), fmt.Sprintf(`{"t":%d,"g":"a","x":"one"}`, december(5, 12).Unix()))
			s.add(6, "a")
			s.deploy()
			s.add(4, "a")
			s.add(5, "a")
			s.advises("--allow bad-records", "4-5, 5-6 review", "rejected")
		},
		"every record of a topic is rejected": func(s *auditStage) {
			s.CreateTopic(s.t, "inner", 1)
			s.put("inner", 0, december(1, 1), `"x":1`)
			s.deploy(byPattern, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}")
			s.putDays("inner", 1, 5, `"x":"one"`)
			s.deploy()
			s.says(2, "", "8 equal", "MY-inner/0/1: ", "5 rejected records")
		},
		"the middle of a late upload is truncated": func(s *auditStage) {
			s.deploy()
			s.put("in", 0, december(2, 1), `"x":1`)
			position := s.addBad(december(5, 13), `{"t":17`)
			s.put("in", 0, december(2, 3), `"x":1`)
			s.advises(fourDays, "2-3 review", position+": ")
			s.overwrite(s.path())
			s.says(2, fourDays, "8 equal", position+": ")
			s.says(0, "--from 2025-12-03 --to 2025-12-05", "4 equal")
		},
		"a record is dated years ahead": func(s *auditStage) {
			s.produce(s.event(december(5, 12), "a", 1), &kgo.Record{
				Topic: s.Prefix + "in", Timestamp: december(5, 12), Value: []byte(`{"t":4000000000,"g":"a","x":1}`),
			})
			s.add(6, "a")
			s.deploy()
			s.deploy(auditedSource("where: t < 3000000000"))
			s.repair(s.advises("", "earliest-6 review"), 10)
			s.add(5, "a")
			s.repair(s.advises("--from 2025-12-05", "5-6"), 2)
		},
	})
}

func TestAuditReports(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"the spec has a start": func(s *auditStage) {
			s.deploy("start: 2025-12-03T00:00:00Z")
			s.says(0, "", "4 equal", "before 2025-12-03")
			s.advises(fourDays, "1-3 review")
			s.overwrite(s.path())
			s.says(0, "", "8 equal")
		},
		"values come before warnings": func(s *auditStage) {
			s.deploy("source: {topics: MY-in, format: json}")
			s.addBad(december(1, 12), "{")
			s.add(3, "a")
			o := s.ask(2, "")
			s.wantPrinted(o, "5 equal, 1 different, 2 different only in their warnings")
			if strings.Index(o.stdout, "2025-12-03  a") > strings.Index(o.stdout, "2025-12-01  a") {
				s.t.Errorf("the different value has to come first:\n%s", o.stdout)
			}
		},
		"a refund is a number in a spreadsheet": func(s *auditStage) {
			s.put("in", 0, december(5, 12), `"x":"-40.00"`)
			s.put("in", 0, december(5, 12), `"x":"-1+1"`)
			s.deploy("aggregates: {total: sum(number(x))}")
			s.wantPrinted(s.must("explain", "-f", s.path(), "--at", "2025-12-05", "--format", "csv"), ",-40.00", ",'-1+1")
		},
	})
}
