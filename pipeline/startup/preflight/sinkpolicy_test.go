package preflight_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requireSetting makes the brokers refuse a new topic with some prefix unless the request has a setting. Like Kafka's
// CreateTopicPolicy, it sees only the requested settings, and not the defaults. It refuses a request as a
// whole, because a worker would ask again for ever about a topic that the response leaves out.
func requireSetting(w *world.World, prefix, setting string) {
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		isRefused := false
		for _, topic := range req.Topics {
			isAllowed := !strings.HasPrefix(topic.Topic, prefix)
			for _, c := range topic.Configs {
				isAllowed = isAllowed || c.Name == setting
			}
			isRefused = isRefused || !isAllowed
			resp.Topics = append(resp.Topics, kmsg.CreateTopicsResponseTopic{Topic: topic.Topic, ErrorCode: kerr.PolicyViolation.Code})
		}
		return resp, nil, isRefused
	})
}

const dailySums = "pipelines: {p: {source: {topics: sales, format: json}, window: 1d, rollups: 2d, operations: sum, sink: out}}"

// topicPolicies are arguments for requireSetting, each with whether a worker then fails to create the topics of dailySums.
var topicPolicies = map[string]struct {
	prefix, required string
	isRefused        bool
}{
	"sinks need a timestamp type":      {"out", cluster.TimestampType, false},
	"all topics need a timestamp type": {"", cluster.TimestampType, false},
	"sinks need a retention":           {"out", cluster.RetentionMS, false},
	"sinks need another setting":       {"out", "min.insync.replicas", true},
	"only the rollup needs it":         {"out-2d", "min.insync.replicas", true},
}

func TestPlanAndWorkerAgreeOnNewTopics(t *testing.T) {
	for name, c := range topicPolicies {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("sales", map[string]string{cluster.RetentionMS: world.DaysMS(2)})
			requireSetting(w, c.prefix, c.required)
			planned := planFinds(w, dailySums, finding.SinkInvalid) + planFinds(w, dailySums, finding.StateTopic)
			if (planned != "") != c.isRefused {
				t.Errorf("plan says %q", planned)
			}
			if _, err := program.RunLogged(w, dailySums); (err != nil) != c.isRefused {
				t.Errorf("the run ends with %v", err)
			}
		}))
	}
}

func TestPlanAndWorkerAgreeOnNewUpdatesTopics(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: sales, format: json}, window: 1m, operations: sum, sink: out,
  updates: {every: 10s, topic: "live-{sink}"}}}`
	for name, existing := range map[string]map[string]int32{
		"the sink exists": {"sales": 1, "out": 1},
		"the sink is new": {"sales": 1},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, existing)
			if planned := planFinds(w, text, finding.SinkInvalid); planned != "" {
				t.Errorf("without a policy, plan says %q", planned)
			}
			requireSetting(w, "live-", "min.insync.replicas")
			if planned := planFinds(w, text, finding.SinkInvalid); !strings.Contains(planned, "topic live-out") {
				t.Errorf("plan says %q", planned)
			}
			if _, err := program.RunLogged(w, text); err == nil {
				t.Error("the worker has started")
			}
		}))
	}
}

func TestReloadAndWorkerAgreeOnNewSinks(t *testing.T) {
	for name, policy := range topicPolicies {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sales": 1})
			requireSetting(w, policy.prefix, policy.required)
			first := testkit.Parsed(t, "pipelines: {first: {source: {topics: sales, format: json}, window: 1m, operations: sum}}")
			reloads := make(chan supervisor.Reload)
			worker := program.Launch(w, func(c *kafka.Config) {
				c.Registries = nil
				c.Reloads = reloads
			}, first)
			defer worker.Stop()
			time.Sleep(time.Second)

			outcome := make(chan error, 1)
			reloads <- supervisor.Reload{Plans: []*planner.Plan{first, testkit.Parsed(t, dailySums)}, Done: func(err error) { outcome <- err }}
			if err := <-outcome; (err != nil) != policy.isRefused {
				t.Errorf("the reload ends with %v", err)
			}
		}))
	}
}
