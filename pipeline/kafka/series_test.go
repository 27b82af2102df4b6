package kafka_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// lineOf writes fields as line protocol.
func lineOf(f world.Fields) string {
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

// Series stay apart unless they are pooled, and a second stage and tail read results in line protocol.
func TestLineProtocolInAndOut(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"lines": 1})
	at := world.Epoch.UnixMilli() / 10_000 * 10_000
	w.PutTexts("lines", 0, world.Epoch, fmt.Sprintf("cpu,host=a,n=1 x=1 %d\r\n# no\r\ncpu,n=1,host=a x=2i,on=t %[1]d\r\n", at), `cpu,host=b\ c x=4u`, "other y=8")
	for _, text := range []string{
		fmt.Sprintf(world.SeriesSpec, "lines", `format: influx, time: {unit: ms}, where: '$measurement == "cpu"'`, "sink: {topic: first, format: influx}"),
		fmt.Sprintf(world.SeriesSpec, "first", "format: influx, fields: sum_x", "group_by: [], sink: second"),
	} {
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
	}
	middle := at/1000 + 5
	w.WantTexts("first",
		fmt.Sprintf(`["cpu",{"host":"a","n":"1"}] first,host=a,measurement=cpu,n=1 window_size=10,count=2i,sum_x=3 %d000000000`+"\n", middle),
		fmt.Sprintf(`["cpu",{"host":"b c"}] first,host=b\ c,measurement=cpu window_size=10,count=1i,sum_x=4 %d000000000`+"\n", middle))
	w.WantTexts("second", fmt.Sprintf(`first {"time":%d,"window_size":10,"count":2,"sum_sum_x":7}`, middle))

	var shown []string
	for _, rec := range w.InOrder("first") {
		text, _ := records.PlainResult(rec)
		shown = append(shown, string(text))
	}
	if want := fmt.Sprintf(`{"time":%d,"window_size":10,"count":1,"measurement":"cpu","tags":{"host":"b c"},"sum_x":4}`, middle); !slices.Contains(shown, want) {
		t.Errorf("readers see %q, want %s", shown, want)
	}
}

// A first start names the format or the unit that a topic has, and runs with it.
func TestOtherFormatIsRecognized(t *testing.T) {
	w := world.New(t, 1, nil)
	for topic, value := range map[string]string{
		"influx": fmt.Sprint("cpu x=1 ", world.Epoch.UnixNano()), "millis": "cpu x=1 1767268800000", "json": `{"x": 1}`, "avro": "\x00\x00\x00\x00\x01\x02",
		"otlp": fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"x","gauge":{"dataPoints":[{"timeUnixNano":"%d","asInt":1}]}}]}]}]}`, world.Epoch.UnixNano()),
	} {
		if _, err := kadm.NewClient(w.Client).CreateTopic(context.Background(), 1, 1, nil, topic); err != nil {
			t.Fatal(err)
		}
		w.PutTexts(topic, 0, world.Epoch, value)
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
		if err := program.RunSpec(w, fmt.Sprintf(world.SeriesSpec, c.topic, c.source, ""), 1); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: got %v, want %s", c.topic, c.source, err, c.want)
		}
		if c.fixed == "" {
			continue
		}
		if counts, err := program.RunPlain(w, fmt.Sprintf(world.SeriesSpec, c.topic, c.fixed, ""), true); err != nil || counts.Aggregated != 1 {
			t.Errorf("%s with %s: %+v, %v", c.topic, c.fixed, counts, err)
		}
	}
}
