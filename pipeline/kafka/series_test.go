package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kadm"
)

// lineOf writes fields as line protocol.
func lineOf(f fields) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(f)) {
		switch v := f[name].(type) {
		case string:
			pairs = append(pairs, fmt.Sprintf("%s=%q", name, v))
		case int:
			pairs = append(pairs, fmt.Sprintf("%s=%di", name, v))
		default:
			pairs = append(pairs, fmt.Sprintf("%s=%v", name, v))
		}
	}
	return "m " + strings.Join(pairs, ",")
}

// seriesSpec takes a topic, more of its source, and more of its pipeline.
const seriesSpec = "pipelines: {%s: {source: {topics: %[1]s, %s}, window: 10s, operations: [sum], %s}}"

func (w *world) wantTexts(sink string, want ...string) {
	w.t.Helper()
	if got := w.texts(sink); !slices.Equal(got, want) {
		w.t.Errorf("%s has\n%s\nwant\n%s", sink, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Series stay apart unless they are pooled, and a second stage and tail read results in line protocol.
func TestLineProtocolInAndOut(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"lines": 1})
	at := epoch.UnixMilli() / 10_000 * 10_000
	w.putTexts("lines", 0, epoch, fmt.Sprintf("cpu,host=a,n=1 x=1 %d\r\n# no\r\ncpu,n=1,host=a x=2i,on=t %[1]d\r\n", at), `cpu,host=b\ c x=4u`, "other y=8")
	for _, text := range []string{
		fmt.Sprintf(seriesSpec, "lines", `format: influx, time: {unit: ms}, where: '$measurement == "cpu"'`, "sink: {topic: first, format: influx}"),
		fmt.Sprintf(seriesSpec, "first", "format: influx, fields: sum_x", "group_by: [], sink: second"),
	} {
		if _, err := w.runPlain(text, true); err != nil {
			t.Fatal(err)
		}
	}
	middle := at/1000 + 5
	w.wantTexts("first",
		fmt.Sprintf(`["cpu",{"host":"a","n":"1"}] first,host=a,measurement=cpu,n=1 window_size=10,count=2i,sum_x=3 %d000000000`+"\n", middle),
		fmt.Sprintf(`["cpu",{"host":"b c"}] first,host=b\ c,measurement=cpu window_size=10,count=1i,sum_x=4 %d000000000`+"\n", middle))
	w.wantTexts("second", fmt.Sprintf(`first {"time":%d,"window_size":10,"count":2,"sum_sum_x":7}`, middle))

	r, err := newRun(w.config("reader"), w.plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.close()
	var shown []string
	for _, rec := range w.readAll(context.Background(), r, "first") {
		text, _ := records.PlainResult(rec)
		shown = append(shown, string(text))
	}
	if want := fmt.Sprintf(`{"time":%d,"window_size":10,"count":1,"measurement":"cpu","tags":{"host":"b c"},"sum_x":4}`, middle); !slices.Contains(shown, want) {
		t.Errorf("readers see %q, want %s", shown, want)
	}
}

// A first start names the format or the unit that a topic has, and runs with it.
func TestOtherFormatIsRecognized(t *testing.T) {
	w := newWorld(t, 1, nil)
	for topic, value := range map[string]string{
		"influx": fmt.Sprint("cpu x=1 ", epoch.UnixNano()), "millis": "cpu x=1 1767268800000", "json": `{"x": 1}`, "avro": "\x00\x00\x00\x00\x01\x02",
		"otlp": fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"x","gauge":{"dataPoints":[{"timeUnixNano":"%d","asInt":1}]}}]}]}]}`, epoch.UnixNano()),
	} {
		if _, err := kadm.NewClient(w.client).CreateTopic(context.Background(), 1, 1, nil, topic); err != nil {
			t.Fatal(err)
		}
		w.putTexts(topic, 0, epoch, value)
	}
	for _, c := range []struct{ topic, source, want, fixed string }{
		{"influx", "format: avro", "its records are line protocol, but the spec expects another format. Write `format: influx` in the source", ""},
		{"influx", "format: otlp", "Write `format: influx", ""},
		{"influx", "format: json", "Write `format: influx", "format: influx"},
		{"otlp", "format: avro", "Write `format: otlp", ""},
		{"otlp", "format: influx", "Write `format: otlp", "format: otlp"},
		{"json", "format: otlp", "Write `format: json", ""},
		{"json", "format: influx", "Write `format: json", "format: json"},
		{"avro", "format: influx", "Remove `format` from the source", ""},
		{"millis", "format: influx", "If so, write `time: {unit: ms}", ""},
	} {
		if err := w.runSpec(fmt.Sprintf(seriesSpec, c.topic, c.source, ""), 1); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: got %v, want %s", c.topic, c.source, err, c.want)
		}
		if c.fixed == "" {
			continue
		}
		if counts, err := w.runPlain(fmt.Sprintf(seriesSpec, c.topic, c.fixed, ""), true); err != nil || counts.Aggregated != 1 {
			t.Errorf("%s with %s: %+v, %v", c.topic, c.fixed, counts, err)
		}
	}
}
