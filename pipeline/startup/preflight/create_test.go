package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const monthlySums = "pipelines: {p: {source: {topics: sales, format: json}, window: 1m, rollups: [1d, 1mo], operations: sum, sink: {topic: 'out-{size}'%s}}}"

// ownRetention returns the retention.ms of a topic, or "" if it has that of its broker.
func ownRetention(w *world.World, topic string) string {
	w.T.Helper()
	found, err := kadm.NewClient(w.Client).DescribeTopicConfigs(w.T.Context(), topic)
	if err != nil || len(found) != 1 || found[0].Err != nil {
		w.T.Fatal(found, err)
	}
	for _, c := range found[0].Configs {
		if c.Key == cluster.RetentionMS && c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			return c.MaybeValue()
		}
	}
	return ""
}

// answerCreations lets a function answer for the topics of a request to create them. If it changes no
// answer, the broker handles the request.
func answerCreations(w *world.World, answer func(validates, hasRetention bool, a *kmsg.CreateTopicsResponseTopic) bool) {
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.Topics {
			a := kmsg.NewCreateTopicsResponseTopic()
			a.Topic = topic.Topic
			if answer(req.ValidateOnly, slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == cluster.RetentionMS }), &a) {
				resp.Topics = append(resp.Topics, a)
			}
		}
		return resp, nil, len(resp.Topics) > 0
	})
}

func TestRetentionOfNewSinks(t *testing.T) {
	hours := func(n time.Duration) string { return fmt.Sprint((n * time.Hour).Milliseconds()) }
	brokersDefault := func(ms string) func(bool, bool, *kmsg.CreateTopicsResponseTopic) bool {
		return func(validates, _ bool, a *kmsg.CreateTopicsResponseTopic) bool {
			a.Configs = []kmsg.CreateTopicsResponseTopicConfig{{Name: cluster.RetentionMS, Value: &ms}}
			return validates
		}
	}
	for name, c := range map[string]struct {
		sink, day, month string
		answer           func(bool, bool, *kmsg.CreateTopicsResponseTopic) bool
		warned           bool
	}{
		"a default of 7 days":  {day: hours(13 + 7*24), month: hours(373 + 62*24)},
		"a default of 90 days": {answer: brokersDefault(hours(90 * 24)), day: hours(13 + 90*24), month: hours(373 + 90*24)},
		"a default of ever":    {answer: brokersDefault("-1")},
		"its own retention":    {sink: ", config: {retention.ms: 7d}", day: hours(7 * 24), month: hours(7 * 24), warned: true},
		"a policy against it": {warned: true, answer: func(_, hasRetention bool, a *kmsg.CreateTopicsResponseTopic) bool {
			a.ErrorCode = kerr.PolicyViolation.Code
			return hasRetention && strings.HasPrefix(a.Topic, "out-")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("sales", map[string]string{cluster.RetentionMS: hours(48)})
			if c.answer != nil {
				answerCreations(w, c.answer)
			}
			log, err := program.RunLogged(w, fmt.Sprintf(monthlySums, c.sink))
			if err != nil {
				t.Fatal(err)
			}
			got := []string{ownRetention(w, "out-1m"), ownRetention(w, "out-1d"), ownRetention(w, "out-1mo")}
			if !slices.Equal(got[1:], []string{c.day, c.month}) || c.sink == "" && got[0] != "" {
				t.Errorf("the sinks of minutes, days and months have retention.ms %q, want %q for days and %q for months", got, c.day, c.month)
			}
			if n := strings.Count(log, "less than a day after they are written"); c.answer == nil && (n == 1) != c.warned || c.warned && n != 1 {
				t.Errorf("%d warnings in\n%s", n, log)
			}
		})
	}
}

func TestSizeInSinkName(t *testing.T) {
	for name, want := range map[string][]string{"sold": {"sold", "sold"}, "sold_{size}": {"sold_0_5s", "sold_1m"}} {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		w.PutTexts("sales", 0, world.Epoch, `{"x":1}`)
		w.PutTexts("sales", 0, world.Epoch.Add(time.Hour), `{"x":1}`)
		log, err := program.RunLogged(w, "pipelines: {p: {source: {topics: sales, format: json}, window: 0.5s, rollups: 1m, operations: sum, sink: {topic: out, format: influx, name: '"+name+"'}}}")
		if err != nil || strings.Contains(log, "Write `name: 'sold_{size}'` in the sink") != (name == "sold") {
			t.Errorf("%s: %v\n%s", name, err, log)
		}
		for i, sink := range []string{"out", "out-1m"} {
			if got := w.Texts(sink); len(got) == 0 || !strings.Contains(got[0], " "+want[i]+" ") {
				t.Errorf("%s has %q, want the measurement %s", sink, got, want[i])
			}
		}
	}
}
