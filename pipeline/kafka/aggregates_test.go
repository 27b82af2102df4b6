package kafka_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const cpuSchema = `{"type":"record","name":"cpu","fields":[
	{"name":"host","type":"string"},{"name":"id","type":"string"},{"name":"note","type":["null","string"],"default":null},
	{"name":"status","type":{"type":"enum","name":"status","symbols":["open","full"]}},
	{"name":"cpu","type":["null","double"],"default":null},{"name":"ns","type":"long"},{"name":"ok","type":"boolean"},
	{"name":"wave","type":["null",{"type":"array","items":["null","double"]}],"default":null},
	{"name":"disks","type":{"type":"array","items":{"type":"record","name":"disk","fields":[{"name":"name","type":"string"},{"name":"used","type":"int"}]}}}]}`

// cpus are 10 ms apart. Their ns have the same double.
var cpus = []world.Fields{
	{"host": "a", "id": "12", "status": "open", "cpu": 10.0, "ns": int64(1<<62 + 2), "ok": false, "wave": []any{1.0, -2.0, nil},
		"disks": []any{map[string]any{"name": "sda", "used": 5}, map[string]any{"name": "sdb", "used": 9}}},
	{"host": "b", "id": "12", "status": "open", "cpu": 30.0, "ns": int64(1<<62 + 3), "ok": false, "wave": nil, "disks": []any{}},
	{"host": "c", "id": "13", "status": "full", "cpu": nil, "ns": int64(1<<62 + 1), "ok": false, "wave": []any{}, "disks": []any{}},
	{"host": "d", "id": "0012", "status": "full", "cpu": 30.0, "ns": int64(1<<62 + 2), "ok": true, "wave": []any{4.0, 9.0},
		"disks": []any{map[string]any{"name": "sdc", "used": 7}}},
}

// cpuAggregates have the result, and its Avro type after null.
var cpuAggregates = []struct{ text, want, typ string }{
	{`last(status)`, `"full"`, "string"},
	{`first(host)`, `"a"`, "string"},
	{`last(id)`, `"0012"`, "string"},
	{`mode(id)`, `"12"`, "string"},
	{`mode(status)`, `"full"`, "string"},
	{`last($key)`, `"k"`, "string"},
	{`first($topic)`, `"cpu"`, "string"},
	{`last(label)`, `"D/0012"`, "string"},
	{`last(name)`, `"d"`, "string"},
	{`last(note) ?? "none"`, `"none"`, "string"},
	{`last(note) ?? first(host)`, `"a"`, "string"},
	{`count() > 3 ? "busy" : "calm"`, `"busy"`, "string"},
	{`max_by(host, cpu)`, `"b"`, "string"},
	{`min_by(host, ns)`, `"c"`, "string"},
	{`max_by(disks[*].name, disks[*].used)`, `"sdb"`, "string"},
	{`max_by(host, wave[*])`, `"d"`, "string"},
	{`last(cpu)`, `30`, "double"},
	{`last(cpu) ?? 0`, `30`, "double"},
	{`last(ok)`, `1`, "double"},
	{`last(ok) ? 5 : 6`, `5`, "double"},
	{`last(cpu) - first(cpu)`, `20`, "double"},
	{`last(status) == "full"`, `1`, "double"},
	{`last(host) == first(host)`, `0`, "double"},
	{`last(host) != nil`, `1`, "double"},
	{`last_time(status) - window_start() < 0.04`, `1`, "double"},
	{`min_by(cpu, ns)`, `10`, "double"},
	{`round(slope(cpu))`, `571`, "double"},
	{`corr(cpu, cpu * -2)`, `-1`, "double"},
	{`approx_count_distinct(id)`, `3`, "double"},
	{`approx_count_distinct(ns)`, `3`, "double"},
	{`count() / window_size()`, `4`, "double"},
	{`window_end()`, `1700000001`, "double"},
	{`mean(wave[*])`, `3`, "double"},
	{`count(wave[*])`, `4`, "double"},
	{`median(wave[*])`, `2.5`, "double"},
	{`first(wave[*])`, `1`, "double"},
	{`last(wave[ * ])`, `9`, "double"},
	{`sum(wave[0])`, `5`, "double"},
	{`sum(abs(wave[*]) * half)`, `210`, "double"},
	{`count_if(wave[*] > 3)`, `2`, "double"},
	{`count_if(wave[*] == nil)`, `1`, "double"},
	{`sum(wave[*] * disks[*].used)`, `15`, "double"},
	{`sum(disks[*].name != "sdb" ? disks[*].used : nil)`, `12`, "double"},
	{`count_distinct(disks[*].name)`, `3`, "double"},
}

// Strings, pairs and elements give the same results from either format, in either format.
func TestAggregatesInAllFormats(t *testing.T) {
	for _, formats := range [][2]string{{"avro", "avro"}, {"avro", "json"}, {"json", "avro"}, {"json", "json"}} {
		t.Run(formats[0]+" to "+formats[1], func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"cpu": 1})
			putCPUs(w, formats[0])
			text := fmt.Sprintf(`
pipelines:
  p:
    source: {topics: cpu, format: %s, derive: {label: 'upper(host) + "/" + id', name: 'note ?? host', half: cpu / 2}}
    sink: {topic: out, format: %s}
    window: 1s
    aggregates:
`, formats[0], formats[1])
			for i, a := range cpuAggregates {
				text += fmt.Sprintf("      a%d: '%s'\n", i, a.text)
			}
			if err := program.RunSpec(w, text, 1); err != nil {
				t.Fatal(err)
			}
			var line string
			var types map[string]string
			if formats[1] == "avro" {
				line, types = w.Lines("out"), sinkTypes(w, "out")
			} else {
				line = strings.Join(w.Texts("out"), "\n")
			}
			var got map[string]json.RawMessage
			if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "p ")), &got); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			for i, a := range cpuAggregates {
				name := fmt.Sprint("a", i)
				if string(got[name]) != a.want || types != nil && types[name] != "[null "+a.typ+"]" {
					t.Errorf("%s: got %s %s, want %s of type %s", a.text, got[name], types[name], a.want, a.typ)
				}
			}
		})
	}
}

func putCPUs(w *world.World, format string) {
	w.T.Helper()
	if format == "avro" {
		w.PutAs(cpuSchema, "cpu", 0, "k", world.Epoch, cpus...)
		return
	}
	for i, f := range cpus {
		text, _ := json.Marshal(f)
		r := &kgo.Record{Topic: "cpu", Key: []byte("k"), Value: text, Timestamp: world.Epoch.Add(time.Duration(i) * 10 * time.Millisecond)}
		if err := w.Client.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
	}
}

// sinkTypes returns the types in the latest schema of a sink, by field.
func sinkTypes(w *world.World, sink string) map[string]string {
	w.T.Helper()
	client, err := sr.NewClient(sr.URLs(w.Sink))
	if err != nil {
		w.T.Fatal(err)
	}
	latest, err := client.SchemaByVersion(context.Background(), sink+"-value", -1)
	if err != nil {
		w.T.Fatal(err)
	}
	var schema struct{ Fields []map[string]any }
	if err := json.Unmarshal([]byte(latest.Schema.Schema), &schema); err != nil {
		w.T.Fatal(err)
	}
	types := map[string]string{}
	for _, f := range schema.Fields {
		types[fmt.Sprint(f["name"])] = fmt.Sprint(f["type"])
	}
	return types
}

// Plain JSON has no schema, so the type of last(x) follows the results, over restarts too. Records that
// are filtered do not change it. A second stage reads all of them.
func TestTypesOfAggregatesGrow(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"in": 1})
	for i, step := range []struct{ record, x, y string }{
		{`{"x":1,"y":"a"}`, "[null double]", "[null string]"},
		{`{"x":2,"y":3}`, "[null double]", "[null double string]"},
		{`{"x":"b"}`, "[null double string]", "[null double string]"},
		{`{"x":4,"y":5}`, "[null double string]", "[null double string]"},
	} {
		w.PutTexts("in", 0, world.Epoch.Add(time.Duration(i)*time.Second), step.record, `{"x":"c","y":0,"skip":true}`)
		if err := program.RunSpec(w, `pipelines: {p: {source: {topics: in, format: json, where: skip == nil}, window: 1s, aggregates: {x: last(x), "y": last(y)}, sink: {topic: out, format: avro}}}`, 1); err != nil {
			t.Fatal(err)
		}
		if types := sinkTypes(w, "out"); types["x"] != step.x || types["y"] != step.y {
			t.Errorf("after %s: %v", step.record, types)
		}
	}
	if err := program.RunSpec(w, `pipelines: {q: {source: {topics: out, registry: sink}, window: 3s, aggregates: {x: first(x), "y": first(y)}, sink: second}}`, 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("out", `
p {"count":1,"time":0.5,"x":1,"y":"a"}
p {"count":1,"time":1.5,"x":2,"y":3}
p {"count":1,"time":2.5,"x":"b","y":null}
p {"count":1,"time":3.5,"x":4,"y":5}
`)
	w.WantLines("second", `
q {"count":1,"time":-0.5,"x":1,"y":"a"}
q {"count":3,"time":2.5,"x":2,"y":3}
`)
}

// What computes with a string reads the number in it. A long string is cut between characters.
func TestStringsOfJSONInAggregates(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"in": 1})
	w.PutTexts("in", 0, world.Epoch, `{"x":"9"}`, `{"x":"12.5","log":"`+strings.Repeat("é", 10_000)+`"}`)
	if _, err := program.RunPlain(w, `pipelines: {p: {source: {topics: in, format: json}, window: 1s, sink: out,
  aggregates: {x: last(x), d: last(x) - first(x), up: last(x) > first(x), n: len(last(log)), log: last(log)}}}`, true); err != nil {
		t.Fatal(err)
	}
	want := `"x":"12.5","d":3.5,"up":1,"n":10000,"log":"` + strings.Repeat("é", 8190) + `…"}`
	if got := w.Texts("out"); len(got) != 1 || !strings.HasSuffix(got[0], want) {
		t.Errorf("got %.200q", got)
	}
}

// The errors for strings under operations, and for an array without [*], give advice that works.
func TestAdviceForStringsAndArrays(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"cpu": 1})
	putCPUs(w, "avro")
	for wrong, advice := range map[string]string{
		"source: {topics: cpu, fields: status}, operations: last": "aggregates: {last_status: last(status)}",
		"source: cpu, aggregates: {m: mean(wave)}":                "write `wave[*]` for all its elements",
	} {
		if err := program.RunSpec(w, "pipelines: {p: {window: 1s, "+wrong+"}}", 1); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", wrong, err)
		}
	}
	if err := program.RunSpec(w, "pipelines: {q: {window: 1s, source: cpu, aggregates: {last_status: last(status), m: 'mean(wave[*])'}, sink: out}}", 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("out", `q {"count":4,"last_status":"full","m":3,"time":0.5}`)
}
