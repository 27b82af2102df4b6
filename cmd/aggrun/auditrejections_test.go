package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests what an audit says and advises about rejected and repeated records.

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
	// inTwoSchemas writes a record of group a on each of three days. On the first days, it follows one of some group that has
	// an old schema. The result has the flag for a registry without that schema.
	inTwoSchemas := func(s *auditStage, oldGroup string, oldDays int) string {
		const fields = `{"type":"record","name":"R","fields":[{"name":"g","type":"string"},{"name":"x","type":%q}]}`
		topic := s.CreateTopic(s.t, "avro", 1)
		old, oldID := s.register(topic, fmt.Sprintf(fields, "int"))
		next, nextID := s.register(topic, fmt.Sprintf(fields, "long"))
		for day := 1; day <= 3; day++ {
			if day <= oldDays {
				s.produce(&kgo.Record{Topic: topic, Timestamp: december(day, 1), Value: s.value(old, oldID, map[string]any{"g": oldGroup, "x": 20})})
			}
			s.produce(&kgo.Record{Topic: topic, Timestamp: december(day, 2), Value: s.value(next, nextID, map[string]any{"g": "a", "x": 20})})
		}
		s.set("source: MY-avro")
		return "--source-registry " + s.withoutSchema(oldID)
	}
	playAudits(t, map[string]func(*auditStage){
		"a schema is deleted": func(s *auditStage) {
			withoutOld := inTwoSchemas(s, "a", 3)
			s.deploy()
			s.advises(withoutOld, "", noRepair, "rejects records")
		},
		"the records of a deleted schema are dismissed": func(s *auditStage) {
			withoutOld := inTwoSchemas(s, "a", 1)
			s.deploy("having: total > 30")
			s.deploy("source: {topics: MY-avro, dismiss: MY-avro/0/0}")
			s.advises(withoutOld, "1-2 review", "withdrawn")
		},
		"a schema is restored": func(s *auditStage) {
			withoutOld := inTwoSchemas(s, "c", 1)
			s.must(append([]string{"run", "--until-end", "-f", s.path()}, strings.Fields(withoutOld)...)...)
			s.advises("--allow bad-records", "1-2 review", "sent again")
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
