package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestResultsOfJavaNames(t *testing.T) {
	w := bareWorld(t, "mount")
	id := w.register(`{"type":"record","name":"Line$","namespace":"plant-7.line","fields":[
		{"name":"druck_außen","type":"int"},{"name":"温度","type":"int"},{"name":"湿度","type":"int"}]}`, "mount")
	w.putRaw(nil, framed(id, 2, 4, 6))
	if err := w.runSpec(fmt.Sprintf(meansOf, ", where: 温度 > druck_außen"), 1); err != nil {
		t.Fatal(err)
	}
	w.wantLines("mount-aggregated", `mount {"count":1,"mean_druck_au_en":1,"mean_u6e29u5ea6":2,"mean_u6e7fu5ea6":3,"time":0.5}`)
}

func TestEntriesOfMapsAndNumbersInTexts(t *testing.T) {
	w := bareWorld(t, "mount")
	schema := record(`{"name":"m","type":{"type":"map","values":"double"}},{"name":"tags","type":{"type":"map","values":"string"}},{"name":"text","type":"string"}`)
	for _, c := range [][2]string{{"a", "2.5"}, {"a", "N/A"}, {"b", "9"}} {
		w.putAs(schema, "mount", 0, "", epoch, fields{"m": map[string]any{"cpu.load": 3.0}, "tags": map[string]any{"host-name": c[0]}, "text": c[1]})
	}
	if err := w.runSpec(fmt.Sprintf(meansOf, `, fields: m.cpu.load, derive: {n: number(text)}, where: 'tags["host-name"] == "a"'`), 1); err != nil {
		t.Fatal(err)
	}
	w.wantLines("mount-aggregated", `mount {"count":2,"mean_m_cpu_load":3,"mean_n":2.5,"time":0.5}`)
}

func TestDeadLetterTopic(t *testing.T) {
	for _, c := range []struct{ record, onError, want string }{
		{`{"x":2}`, "dead_letter", "[mount mount-aggregated]"},
		{`bad`, "skip", "[mount mount-aggregated]"},
		{`bad`, "dead_letter", "[mount mount-aggregated site.bad]"},
	} {
		w := bareWorld(t, "mount")
		w.putTexts("mount", 0, epoch, `{"x":1}`, c.record)
		if _, err := w.runPlain(fmt.Sprintf(debeziumSums, "")+"    dead_letter_topic: site.bad\n    on_error: "+c.onError, true); err != nil {
			t.Fatal(err)
		}
		w.wantTopics(c.want)
	}
}

func (w *world) wantTopics(want string) {
	w.t.Helper()
	list, err := kadm.NewClient(w.client).ListTopics(w.t.Context())
	if got := fmt.Sprint(list.Names()); err != nil || got != want {
		w.t.Errorf("got the topics %s, %v; want %s", got, err, want)
	}
}

// A duration reaches the broker in ms. If the broker refuses a setting, the error has its text.
func TestRefusedSinkSetting(t *testing.T) {
	w := bareWorld(t, "mount")
	w.fake.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		topic, resp := req.(*kmsg.CreateTopicsRequest).Topics[0], req.ResponseKind().(*kmsg.CreateTopicsResponse)
		text := "Invalid value " + *topic.Configs[0].Value
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: &text}}
		return resp, nil, true
	})
	_, err := w.runPlain(fmt.Sprintf(debeziumSums, "")+"    sink: {config: {retention.ms: 7d}}", true)
	if !strings.Contains(fmt.Sprint(err), "Invalid value 604800000") {
		t.Errorf("got %v", err)
	}
}

func TestFieldsWithoutOperationsAreLogged(t *testing.T) {
	w := bareWorld(t, "mount")
	w.register(record(`{"name":"x","type":"int"},{"name":"unit","type":"int"},{"name":"at","type":"long"},{"name":"day","type":{"type":"int","logicalType":"date"}}`), "mount")
	log, err := w.runWithLog(fmt.Sprintf(meansOf, ", time: at") + "    group_by: unit\n")
	if err != nil || !strings.Contains(log, `fields=[day] write="`+"`fields: ['*', day]` in the source\"") || strings.Count(log, "not aggregated") != 1 {
		t.Error(log, err)
	}
}
