package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/embedded/testcluster"
)

const tailedSchema = `{"type":"record","name":"r","fields":[{"name":"name","type":"string"}]}`

// produceValues writes a record for each value.
func (s *stage) produceValues(topic string, values ...string) {
	s.t.Helper()
	var all []*kgo.Record
	for _, value := range values {
		all = append(all, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	s.produce(all...)
}

// intactAvro registers a schema for a topic, and returns a value that has it.
func (s *stage) intactAvro(topic string) string {
	schema, id := s.register(topic, tailedSchema)
	return string(s.value(schema, id, map[string]any{"name": "intact"}))
}

// wantSkipped checks what tail has made of a damaged, an intact, a damaged and an intact record.
func (s *stage) wantSkipped(o outcome, topic, cause string) {
	s.t.Helper()
	named := strings.Contains(o.stderr, topic+", partition 0, offset 0: ") && strings.Contains(o.stderr, topic+", partition 0, offset 2: ")
	explained := strings.Count(o.stderr, cause) == 2 && strings.Contains(o.stderr, "tail: 2 records could not be read")
	if o.code != 1 || !named || !explained || strings.Count(o.stdout, "intact") != 2 {
		s.t.Errorf("want %q, got exit code %d\n%s%s", cause, o.code, o.stdout, o.stderr)
	}
}

func TestEndToEndTailPassesDamagedRecords(t *testing.T) {
	s := newStage(t)
	const object = `{"name":"intact"}`
	const line = "intact qty=1"
	const otlp = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"intact","gauge":{"dataPoints":[{"asDouble":1}]}}]}]}]}`
	avro := s.intactAvro(s.Prefix + "avro")
	influx := s.spec(`pipelines: {p: {source: {topics: MY-declared, format: influx}, window: 1s, aggregates: {n: count()}}}`)
	s.env = map[string]string{"AGGRUN_SINK_REGISTRY": ""}
	for _, c := range []struct{ topic, intact, damaged, cause string }{
		{"json", object, `{"qty"`, "not valid JSON: unexpected end"},
		{"lines", line, line + "\nintact qty=", "invalid line protocol"},
		{"declared", line, "intact qty=", "invalid line protocol"},
		{"otlp", otlp, otlp[:40], "not valid JSON"},
		{"text", "an intact line", "\x01\x02", "is not JSON, line protocol, OTLP or text"},
		{"avro", avro, avro[:len(avro)-1], "cannot decode with schema"},
		{"unknown-id", avro, "\x00\x00\x10\x00\x00a", "does not know the schema id 1048576"},
	} {
		topic := s.CreateTopic(t, c.topic, 1)
		s.produceValues(topic, c.damaged, c.intact, c.damaged, c.intact)
		s.wantSkipped(s.run("tail", topic, "-f", influx), topic, c.cause)

		o := s.run("tail", topic, "-f", influx, "--format=json", "--since=earliest")
		s.wantSkipped(o, topic, c.cause)
		for printed := range strings.Lines(o.stdout) {
			if !json.Valid([]byte(printed)) {
				t.Errorf("%s is not JSON", printed)
			}
		}

		o = s.run("tail", topic, "-f", influx, "--format=csv", "--since=earliest", "--latest")
		s.wantSkipped(o, topic, c.cause)
		if rows, err := csv.NewReader(strings.NewReader(o.stdout)).ReadAll(); err != nil || len(rows) != 3 {
			t.Errorf("%v in\n%s", err, o.stdout)
		}
	}
}

// A record that has lost its beginning is readable as text, but must neither choose the columns nor end the file.
func TestEndToEndTailPassesTextInCSV(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "mixed", 1)
	s.produceValues(topic, `ty":1}`, `{"name":"intact"}`, `ty":1}`, `{"name":"intact"}`)
	s.wantSkipped(s.run("tail", topic, "--format=csv"), topic, "has none of the fields")

	topic = s.CreateTopic(t, "log", 1)
	s.produceValues(topic, "first line", "second line")
	s.wantPrinted(s.must("tail", topic, "--format=csv"), "second line")
}

func TestEndToEndTailFollowsPastDamagedRecords(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "followed", 1)
	w := s.start("tail", topic, "--follow", "--format=json")
	defer w.stop()
	for offset, value := range []string{`{"qty"`, `{"name":"intact"}`, `{"qty"`, `{"qty"`} {
		s.produceValues(topic, value)
		if offset != 1 {
			testcluster.Eventually(t, func() bool {
				return strings.Contains(w.stderr.String(), fmt.Sprintf("offset %d: ", offset)) || len(w.done) > 0
			})
		}
	}
	w.stop()
	if o := <-w.done; o.code != 1 || !strings.Contains(o.stdout, "intact") || !strings.Contains(o.stderr, "3 records could not be read") {
		t.Errorf("exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
}

func TestEndToEndTailCountsALongRunOfDamage(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "run", 1)
	s.produceValues(topic, append(slices.Repeat([]string{`{"qty"`}, 2000), `{"name":"intact"}`, `{"qty"`)...)
	o := s.run("tail", topic, "--since=earliest")
	counted := strings.Contains(o.stderr, "offset 2001: ") && strings.Contains(o.stderr, "2,001 records could not be read")
	if o.code != 1 || !strings.Contains(o.stdout, "intact") || !counted || strings.Count(o.stderr, "\n") != 13 {
		t.Errorf("exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
}

// With a missing or wrong registry, tail has to end by itself even if it follows the topic.
func TestEndToEndTailFailsWithoutTheRightRegistry(t *testing.T) {
	s := newStage(t)
	avro := s.intactAvro(s.Prefix + "missing")
	for _, c := range []struct {
		topic, registry, value, want string
		lines                        int
	}{
		{"missing", "", avro, "no schema registry is configured", 2},
		{"unknown", s.SourceRegistry, "\x00\x00\x10\x00\x00a", "check that it is the right registry", 2},
		{"other", s.SourceRegistry, avro + "more", "none of the 50 records", 12},
	} {
		topic := s.CreateTopic(t, c.topic, 1)
		s.produceValues(topic, slices.Repeat([]string{c.value}, 50)...)
		s.env = map[string]string{"AGGRUN_SOURCE_REGISTRY": c.registry, "AGGRUN_SINK_REGISTRY": ""}
		o := s.run("tail", topic, "-n=50", "--follow")
		gaveUp := strings.Contains(o.stderr, "none of the 50 records")
		if o.code != 1 || o.stdout != "" || !gaveUp || !strings.Contains(o.stderr, c.want) || strings.Count(o.stderr, "\n") != c.lines {
			t.Errorf("%s: exit code %d\n%s%s", c.topic, o.code, o.stdout, o.stderr)
		}
	}
}
