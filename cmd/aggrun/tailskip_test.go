package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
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
	const otlp = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"intact","gauge":{"dataPoints":[{"asDouble":1}]}}]}]}]}`
	avro := s.intactAvro(s.Prefix + "avro")
	s.env = map[string]string{"AGGRUN_SINK_REGISTRY": ""}
	for _, c := range []struct{ topic, intact, damaged, cause string }{
		{"json", object, `{"qty"`, "not valid JSON: unexpected end"},
		{"otlp", otlp, otlp[:40], "not valid JSON"},
		{"text", "an intact line", "\x01\x02", "is not JSON, line protocol, OTLP or text"},
		{"avro", avro, avro[:len(avro)-1], "cannot decode with schema"},
		{"unknown-id", avro, "\x00\x00\x10\x00\x00a", "does not know the schema id 1048576"},
	} {
		topic := s.CreateTopic(t, c.topic, 1)
		s.produceValues(topic, c.damaged, c.intact, c.damaged, c.intact)
		s.wantSkipped(s.run("tail", topic), topic, c.cause)

		o := s.run("tail", topic, "--format=json", "--since=earliest")
		s.wantSkipped(o, topic, c.cause)
		for printed := range strings.Lines(o.stdout) {
			if !json.Valid([]byte(printed)) {
				t.Errorf("%s is not JSON", printed)
			}
		}

		o = s.run("tail", topic, "--format=csv", "--since=earliest", "--latest")
		s.wantSkipped(o, topic, c.cause)
		if rows, err := csv.NewReader(strings.NewReader(o.stdout)).ReadAll(); err != nil || len(rows) != 3 {
			t.Errorf("%v in\n%s", err, o.stdout)
		}
	}
}

// Tail is more lenient than a worker, and scripts rely on its exit code for such topics.
func TestEndToEndTailPrintsWhatIsPartlyReadable(t *testing.T) {
	s := newStage(t)
	influx := s.spec(`pipelines: {p: {source: {topics: MY-declared, format: influx}, window: 1s, aggregates: {n: count()}}}`)
	for _, c := range []struct {
		topic, value string
		rows         int
	}{
		{"lines", "intact v=2\nintact v=\nintact v=4", 2},
		{"log", "intact code=5\n at foo.bar", 1},
		{"trailing", `{"name":"intact"} trailing`, 1},
		{"brace", `{"name":"intact"}}`, 1},
		{"declared", "intact qty=", 1},
	} {
		topic := s.CreateTopic(t, c.topic, 1)
		s.produceValues(topic, c.value)
		for _, format := range []string{"table", "json", "csv"} {
			o := s.run("tail", topic, "-f", influx, "--format", format)
			if o.code != 0 || o.stderr != "" || strings.Count(o.stdout, "intact") != c.rows {
				t.Errorf("%s as %s: exit code %d\n%s%s", c.topic, format, o.code, o.stdout, o.stderr)
			}
		}
	}
}

// The first row chooses the columns. In each case, the second record has another one.
func TestEndToEndTailPassesOtherColumnsInCSV(t *testing.T) {
	s := newStage(t)
	f := func(name, column, want string, values ...string) {
		t.Helper()
		topic := s.CreateTopic(t, name, 1)
		s.produceValues(topic, values...)
		o := s.run("tail", topic, "--format=csv")
		printed := strings.ReplaceAll(o.stdout, topic+",,", "")
		named := strings.Contains(o.stderr, fmt.Sprintf("%s, partition 0, offset 1: the CSV has no column %q", topic, column))
		explained := strings.Contains(o.stderr, "1 row did not fit") && !strings.Contains(o.stderr, "could not be read")
		if o.code != 1 || printed != "topic,key,"+want || !named || !explained {
			t.Errorf("%s: exit code %d\n%s%s", name, o.code, o.stdout, o.stderr)
		}
	}
	f("log", "$measurement", "value\nserver started\nthe end\n", "server started", "retry n=3", "the end")
	f("wider", "u", "value\n1\n3\n", `{"value":1}`, `{"value":2,"u":"x"}`, `{"value":3}`)
	f("key", "bq", "a,b\n1,2\n3,1\n", `{"a":1,"b":2}`, `{"a":2,"bq":1}`, `{"a":3,"b":1}`)
	f("text", "value", "a\n1\n3\n", `{"a":1}`, `ty":1}`, `{"a":3}`)
	f("rows", "\x1b", "a\n1\n3\n", `{"a":1}`, `[{"\u001b":2},{"a":3}]`)
}

func TestEndToEndTailCountsRowsWithOtherColumns(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "two-kinds", 1)
	s.produceValues(topic, append(slices.Repeat([]string{`{"a":1}`, `{"b":1}`}, 50), `{"qty"`)...)
	o := s.run("tail", topic, "--format=csv", "--since=earliest")
	counted := strings.Contains(o.stderr, "50 rows did not fit") && strings.Contains(o.stderr, "1 record could not be read")
	if o.code != 1 || !counted || strings.Count(o.stdout, "\n") != 51 || strings.Count(o.stderr, "has no column") != 10 {
		t.Errorf("exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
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
