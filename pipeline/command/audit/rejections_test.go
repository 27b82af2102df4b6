package audit_test

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests what an audit says and advises about rejected and repeated records.

// withoutSchema returns a proxy for the source registry that has lost the schema with an id.
func (s *auditStage) withoutSchema(id int) string {
	target, err := url.Parse(s.SourceRegistry)
	if err != nil {
		s.T.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == fmt.Sprintf("/schemas/ids/%d", id) {
			http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.T.Cleanup(server.Close)
	return server.URL
}

// avroValue returns a record with a string and an integer in the wire format. Avro writes a length or an integer as a varint.
func avroValue(schemaID int, group string, x int64) []byte {
	value := binary.BigEndian.AppendUint32([]byte{0}, uint32(schemaID))
	value = binary.AppendVarint(value, int64(len(group)))
	value = append(value, group...)
	return binary.AppendVarint(value, x)
}

func TestAuditOfRejectedAndRepeatedRecords(t *testing.T) {
	byID := func(s *auditStage, within string) {
		s.CreateTopic(s.T, "orders", 1)
		s.set("source: {topics: MY-orders, format: json, time: {field: t, unit: s}, unique: {by: id, within: " + within + "}}")
		var all []*kgo.Record
		for i := range 5000 { // Deduplication forgets ids only after some blocks of records.
			at := december(1, 0).Add(time.Duration(i) * 75 * time.Second)
			all = append(all, &kgo.Record{Topic: s.Prefix + "orders", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":1,"id":%d}`, at.Unix(), i)})
		}
		s.Produce(all...)
		s.deploy()
	}
	// inTwoSchemas writes a record of group a on each of three days. On the first days, it follows one of some group that has
	// an old schema. The result is the URL of a registry without that schema.
	inTwoSchemas := func(s *auditStage, oldGroup string, oldDays int) string {
		const fields = `{"type":"record","name":"R","fields":[{"name":"g","type":"string"},{"name":"x","type":%q}]}`
		topic := s.CreateTopic(s.T, "avro", 1)
		oldID := s.Register(s.SourceRegistry, topic, fmt.Sprintf(fields, "int"))
		nextID := s.Register(s.SourceRegistry, topic, fmt.Sprintf(fields, "long"))
		for day := 1; day <= 3; day++ {
			if day <= oldDays {
				s.Produce(&kgo.Record{Topic: topic, Timestamp: december(day, 1), Value: avroValue(oldID, oldGroup, 20)})
			}
			s.Produce(&kgo.Record{Topic: topic, Timestamp: december(day, 2), Value: avroValue(nextID, "a", 20)})
		}
		s.set("source: MY-avro")
		return s.withoutSchema(oldID)
	}
	// undatedAfterMidnight writes a record without a time in the first minute of 6 December, and lets that day close.
	undatedAfterMidnight := func(s *auditStage) {
		at := december(6, 0).Add(30 * time.Second)
		s.Produce(s.event(at, "a", 1))
		s.addBad(at, "{")
		s.fillHours(at, december(7, 2))
	}
	playAudits(t, map[string]func(*auditStage){
		"a schema is deleted": func(s *auditStage) {
			withoutOld := inTwoSchemas(s, "a", 3)
			s.deploy()
			s.sourceRegistry = withoutOld
			s.advises("", "", noRepair, "rejects records")
		},
		"the records of a deleted schema are dismissed": func(s *auditStage) {
			withoutOld := inTwoSchemas(s, "a", 1)
			s.deploy("having: total > 30")
			s.deploy("source: {topics: MY-avro, dismiss: MY-avro/0/0}")
			s.sourceRegistry = withoutOld
			s.advises("", "1-2 review", "withdrawn")
		},
		"a schema is restored": func(s *auditStage) {
			s.sourceRegistry = inTwoSchemas(s, "c", 1)
			s.deploy()
			s.sourceRegistry = ""
			s.advises("--allow bad-records", "1-2 review", "sent again")
		},
		"a dismissed record can be read": func(s *auditStage) {
			position := s.addBad(december(5, 12), fmt.Sprintf(`{"t":%d,"g":"a","x":"12,5"}`, december(5, 12).Unix()))
			s.put("in", 0, december(5, 12), `"x":12.5`)
			s.add(6, "a")
			s.deploy(auditedSource("dismiss: " + position))
			s.deploy(`aggregates: {total: 'sum(number(replace(x, ",", ".")))'}`)
			s.says(passes, fourDays, "8 equal")
			s.advises("", "", noRepair, position, "--allow dismissed-readable")
			s.repair(s.advises("--allow dismissed-readable", "5-6 review"), 10)
			s.advises("", "", "10 equal", "--allow dismissed-readable")
		},
		"a retry comes in a new partition": func(s *auditStage) {
			byID(s, "1h")
			s.Grow("orders", 2)
			s.put("orders", 1, december(5, 12), `"x":1,"id":"new"`)
			s.deploy()
			s.put("orders", 0, december(5, 7), `"x":1,"id":"on time"`)
			s.says(passes, "", "4 equal")
			s.put("orders", 1, december(1, 0), `"x":1,"id":0`)
			s.advises("", "", noRepair, "--allow repeats-missed")
			s.says(passes, "--from 2025-12-03", "2 equal")
		},
		"both copies of a retry were counted": func(s *auditStage) {
			s.CreateTopic(s.T, "orders", 2)
			for partition := range int32(2) {
				s.put("orders", partition, december(1, 1), `"x":1,"id":1`)
				s.put("orders", partition, december(2, 1), fmt.Sprint(`"x":1,"id":`, 2+partition))
			}
			s.deploy("source: {topics: MY-orders, format: json, unique: id}")
			s.advises("", "", "1 equal", "MY-orders/", "--allow repeats-missed")
			s.says(passes, "--allow repeats-missed", "1 equal")
		},
		"an id is constant": func(s *auditStage) {
			s.deploy(auditedSource("unique: {by: g, within: 30d}"))
			s.says(passes, "", "id-reused")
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
		// A grace period of a second is what a worker of 0.9.0 applied to a spec without one, and it has the same hash.
		"an undated record is near a window that has waited a second": func(s *auditStage) {
			undatedAfterMidnight(s)
			s.deploy()
			s.hasDefaultGrace = true
			s.says(passes, "--from 2025-12-01 --to 2025-12-06", "10 equal")
			s.advises("", "", "12 equal", "not allowed: bad-records")
		},
		"an undated record is near a window that has waited two minutes": func(s *auditStage) {
			undatedAfterMidnight(s)
			s.hasDefaultGrace = true
			s.deploy()
			s.advises("--from 2025-12-01 --to 2025-12-06", "", "10 equal", "not allowed: bad-records", "audit a wider range")
			s.advises("", "", "12 equal", "not allowed: bad-records")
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
			s.CreateTopic(s.T, "inner", 1)
			s.put("inner", 0, december(1, 1), `"x":1`)
			s.deploy(byPattern, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}")
			s.putDays("inner", 1, 5, `"x":"one"`)
			s.deploy()
			s.says(fails, "", "8 equal", "MY-inner/0/1: ", "records with bad-records: 5")
		},
		"the middle of a late upload is truncated": func(s *auditStage) {
			s.deploy()
			s.put("in", 0, december(2, 1), `"x":1`)
			position := s.addBad(december(5, 13), `{"t":17`)
			s.put("in", 0, december(2, 3), `"x":1`)
			s.advises(fourDays, "2-3 review", position+": ")
			s.backfill("--overwrite")
			s.says(fails, fourDays, "8 equal", position+": ")
			s.says(passes, "--from 2025-12-03 --to 2025-12-05", "4 equal")
		},
		"a record is dated years ahead": func(s *auditStage) {
			s.Produce(s.event(december(5, 12), "a", 1), &kgo.Record{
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

func TestAuditOfDismissedRecords(t *testing.T) {
	mistyped := fmt.Sprintf(`{"t":%d,"g":"a","x":"one"}`, december(2, 12).Unix())
	playAudits(t, map[string]func(*auditStage){
		"a truncated record is sent again": func(s *auditStage) {
			position := s.addBad(december(5, 12), `{"g":"a","x"`)
			s.add(5, "a")
			s.add(6, "a")
			s.deploy()
			s.says(fails, "", "rejected: "+position+": ")

			s.deploy(auditedSource("dismiss: " + position))
			s.repair(s.finds(fails, "", 8, "1d 5 a different 112/112 bad-records", "1d 5 b different 120/120 bad-records"), 10)
		},
		"a later spec can read it": func(s *auditStage) {
			s.deploy()
			position := s.addBad(december(5, 12), mistyped)
			s.set(auditedSource("dismiss: " + position))
			s.finds(passes, "", 8)

			s.set("aggregates: {total: sum(number(x))}")
			s.says(fails, "", "dismisses "+position+", which can be read")
		},
		"a bad record before the range": func(s *auditStage) {
			position := s.addBad(december(5, 13), fmt.Sprintf(`{"t":%d,"g":"a","x":"off"}`, december(5, 13).Unix()))
			s.add(6, "a")
			s.add(7, "a")
			s.deploy("aggregates: {total: increase(x)}")
			s.says(fails, "--from 2025-12-06", "an earlier --from")
			s.says(fails, "--from 2025-12-05", position+": ")
		},
		"an outdated winner": func(s *auditStage) {
			s.deploy("top: {n: 1, by: total}")
			position := s.addBad(december(5, 12), mistyped)
			s.Produce(s.event(december(2, 12), "a", 1000))
			s.backfill("--from 2025-12-02 --to 2025-12-03 --overwrite --withdraw")
			s.finds(fails, "--complete-from 2025-12-01", 4, "1d 2 a equal 1024/1024 bad-records", "1d 2 b unchecked -/240 bad-records")

			s.deploy(auditedSource("dismiss: " + position))
			s.repair(s.finds(fails, "", 3, "1d 2 a different 1024/1024 bad-records", "1d 2 b extra -/240 bad-records"), 4)
		},
	})
}
