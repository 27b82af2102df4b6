package kafka_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestResultsOfJavaNames(t *testing.T) {
	w := world.NewBare(t, "mount")
	id := w.Register(`{"type":"record","name":"Line$","namespace":"plant-7.line","fields":[
		{"name":"druck_außen","type":"int"},{"name":"温度","type":"int"},{"name":"湿度","type":"int"}]}`, "mount")
	w.PutRaw(nil, world.Framed(id, 2, 4, 6))
	if err := program.RunSpec(w, fmt.Sprintf(world.MeansOf, ", where: 温度 > druck_außen"), 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":1,"mean_druck_au_en":1,"mean_u6e29u5ea6":2,"mean_u6e7fu5ea6":3,"time":0.5}`)
}

func TestEntriesOfMapsAndNumbersInTexts(t *testing.T) {
	w := world.NewBare(t, "mount")
	schema := world.Record(`{"name":"m","type":{"type":"map","values":"double"}},{"name":"tags","type":{"type":"map","values":"string"}},{"name":"text","type":"string"}`)
	for _, c := range [][2]string{{"a", "2.5"}, {"a", "N/A"}, {"b", "9"}} {
		w.PutAs(schema, "mount", 0, "", world.Epoch, world.Fields{"m": map[string]any{"cpu.load": 3.0}, "tags": map[string]any{"host-name": c[0]}, "text": c[1]})
	}
	if err := program.RunSpec(w, fmt.Sprintf(world.MeansOf, `, fields: m.cpu.load, derive: {n: number(text)}, where: 'tags["host-name"] == "a"'`), 1); err != nil {
		t.Fatal(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":2,"mean_m_cpu_load":3,"mean_n":2.5,"time":0.5}`)
}

func TestDeadLetterTopic(t *testing.T) {
	for _, c := range []struct{ record, onError, want string }{
		{`{"x":2}`, "dead_letter", "[mount mount-aggregated]"},
		{`bad`, "skip", "[mount mount-aggregated]"},
		{`bad`, "dead_letter", "[mount mount-aggregated site.bad]"},
	} {
		w := world.NewBare(t, "mount")
		w.PutTexts("mount", 0, world.Epoch, `{"x":1}`, c.record)
		if _, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, "")+"    dead_letter_topic: site.bad\n    on_error: "+c.onError, true); err != nil {
			t.Fatal(err)
		}
		w.WantTopics(c.want)
	}
}

// A duration reaches the broker in ms. If the broker refuses a setting, the error has its text.
func TestRefusedSinkSetting(t *testing.T) {
	w := world.NewBare(t, "mount")
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		topic, resp := req.(*kmsg.CreateTopicsRequest).Topics[0], req.ResponseKind().(*kmsg.CreateTopicsResponse)
		text := "Invalid value " + *topic.Configs[0].Value
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: &text}}
		return resp, nil, true
	})
	_, err := program.RunPlain(w, fmt.Sprintf(debeziumSums, "")+"    sink: {config: {retention.ms: 7d}}", true)
	if !strings.Contains(fmt.Sprint(err), "Invalid value 604800000") {
		t.Errorf("got %v", err)
	}
}

func TestFieldsWithoutOperationsAreLogged(t *testing.T) {
	w := world.NewBare(t, "mount")
	w.Register(world.Record(`{"name":"x","type":"int"},{"name":"unit","type":"int"},{"name":"at","type":"long"},{"name":"day","type":{"type":"int","logicalType":"date"}}`), "mount")
	log, err := program.RunWithLog(w, fmt.Sprintf(world.MeansOf, ", time: at")+"    group_by: unit\n")
	if err != nil || !strings.Contains(log, `fields=[day] write="`+"`fields: ['*', day]` in the source\"") || strings.Count(log, "not aggregated") != 1 {
		t.Error(log, err)
	}
}
