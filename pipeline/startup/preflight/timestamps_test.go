package preflight_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// timestampTypeOf returns the setting that a topic was created with.
func timestampTypeOf(w *world.World, topic string) string {
	w.T.Helper()
	found, err := kadm.NewClient(w.Client).DescribeTopicConfigs(context.Background(), topic)
	if err != nil || len(found) != 1 || found[0].Err != nil {
		w.T.Fatal(found, err)
	}
	for _, c := range found[0].Configs {
		if c.Key == cluster.TimestampType && c.Value != nil {
			return *c.Value
		}
	}
	return ""
}

// TestSinksKeepTimestamps: results keep the time of their window in a sink that aggrun creates,
// whatever the cluster's default is, unless the spec says otherwise.
func TestSinksKeepTimestamps(t *testing.T) {
	for more, want := range map[string]string{
		"": "CreateTime", "    sink: {config: {message.timestamp.type: LogAppendTime}}\n": "LogAppendTime",
	} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		w.PutTexts("mount", 0, world.Epoch, `{"x":1}`)
		log, err := program.RunLogged(w, fmt.Sprintf(world.PlainSums, "")+more)
		if err != nil {
			t.Fatal(err)
		}
		if got := timestampTypeOf(w, "mount-aggregated"); got != want {
			t.Errorf("%s: got %s, want %s", more, got, want)
		}
		if strings.Contains(log, "LogAppendTime") {
			t.Errorf("%s: got the log %s", more, log)
		}
	}
}

// TestClusterThatDecidesAboutTimestamps: a cluster may refuse to create topics with that setting.
// Then the sink is created without it.
func TestClusterThatDecidesAboutTimestamps(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	refused := 0
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.Topics {
			if slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == cluster.TimestampType }) {
				answer := kmsg.NewCreateTopicsResponseTopic()
				answer.Topic, answer.ErrorCode = topic.Topic, kerr.PolicyViolation.Code
				resp.Topics = append(resp.Topics, answer)
			}
		}
		refused += len(resp.Topics)
		return resp, nil, len(resp.Topics) > 0
	})
	w.PutTexts("mount", 0, world.Epoch, `{"x":1}`)
	if _, err := program.RunLogged(w, fmt.Sprintf(world.PlainSums, "")); err != nil || refused == 0 {
		t.Errorf("%v, after %d topics were refused", err, refused)
	}
}

// TestReplacedTimestampsAreLogged: an existing sink whose timestamps are the broker's is named at
// the start, with the command that mends it; so is a source.
func TestReplacedTimestampsAreLogged(t *testing.T) {
	w := world.New(t, 1, nil)
	value := "LogAppendTime"
	for _, topic := range []string{"mount", "mount-aggregated"} {
		if _, err := kadm.NewClient(w.Client).CreateTopic(context.Background(), 1, 1, map[string]*string{cluster.TimestampType: &value}, topic); err != nil {
			t.Fatal(err)
		}
	}
	w.PutTexts("mount", 0, world.Epoch, `{"x":1}`)
	log, err := program.RunLogged(w, fmt.Sprintf(world.PlainSums, ""))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"sinks=[mount-aggregated]", "--entity-name mount-aggregated --add-config message.timestamp.type=CreateTime`", "source.time.\" pipeline=p code=source-timestamps topics=[mount]",
	} {
		if strings.Count(log, want) != 1 {
			t.Errorf("got %s, want %s once", log, want)
		}
	}
}

func TestBrokerTimestamps(t *testing.T) {
	play(t, "timestamps", func(s *scene) {
		for _, name := range []string{"t", "u", "t-aggregated", "u-aggregated"} {
			s.topic(name)
		}
		stamping := func(topic string) option { return configured(topic, cluster.TimestampType, cluster.LogAppendTime) }
		s.with(stamping("t")).check("a source", reading("[t, u]"), finding.SourceTimestamps)
		s.with(stamping("t")).check("a source with a time field", reading("t", "time: at"))
		s.with(stamping("t-aggregated")).check("a sink", reading("[t, u]"), finding.SinkTimestamps)
		s.with(stamping("t-aggregated"), stamping("u-aggregated")).check("two sinks", reading("[t, u]"), finding.SinkTimestamps)
		s.with(stamping("t-aggregated")).check("the spec asks for it", reading("t")+", sink: {config: {message.timestamp.type: LogAppendTime}}")
		s.with(stamping("t-aggregated")).check("the sink of a first stage", beside(reading("t-aggregated"), reading("t")+", aggregates: {x: sum(x)}"), finding.SinkTimestamps)
	})
}
