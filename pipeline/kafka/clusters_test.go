package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has clusters that are set up in an unusual way. .ci/faults/clusters.py plays the same
// cases on real brokers.

// launchSpec starts a live worker with the timeouts that users have.
func (w *world) launchSpec(text string, options ...kgo.Opt) *process {
	return w.launch(func(c *Config) {
		c.Timing = Timing{}
		c.Registries = nil
		c.Options = append(c.Options, options...)
	}, testkit.Parsed(w.t, text))
}

// problemsOf returns a line for each active problem of a pipeline.
func (p *process) problemsOf(pipeline string) (all string) {
	for _, problem := range p.state(pipeline).Problems {
		all += fmt.Sprintf("%s: %s\n", problem.Code, problem.First().Text())
	}
	return all
}

// The embedded broker has no default for cleanup.policy, so this test looks at what the topics have of their own.
func TestNewTopicsAreNotCompacted(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: sales, format: json}, window: 1m, operations: sum,
  updates: {every: 10s}, sink: {topic: out%s}}}`
	for name, c := range map[string]struct {
		config        string
		forbidden     []string
		sinks, letter string // the settings that these topics have of their own
	}{
		"by default":               {sinks: "delete CreateTime", letter: "delete CreateTime"},
		"the spec has a policy":    {config: ", config: {cleanup.policy: compact}", sinks: "compact CreateTime", letter: "delete CreateTime"},
		"the policy is forbidden":  {forbidden: []string{cluster.CleanupPolicy}, sinks: "CreateTime", letter: "CreateTime"},
		"timestamps are forbidden": {forbidden: []string{cluster.TimestampType}, sinks: "delete", letter: "delete"},
		"both are forbidden":       {forbidden: []string{cluster.CleanupPolicy, cluster.TimestampType}},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"sales": 1})
			w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation, Count: -1, When: func(req kmsg.Request) bool {
				isForbidden := func(s kmsg.CreateTopicsRequestTopicConfig) bool { return slices.Contains(c.forbidden, s.Name) }
				return slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics[0].Configs, isForbidden)
			}})
			w.putTexts("sales", 0, epoch, `{"x":1}`, "no JSON", `{"x":2}`)
			if _, err := w.runLogged(fmt.Sprintf(text, c.config)); err != nil {
				t.Fatal(err)
			}
			want := map[string]string{"out": c.sinks, "out-updates": c.sinks, "p-dead-letter": c.letter}
			for topic, s := range cluster.New(w.client, cluster.Config{}).Settings(t.Context(), slices.Collect(keys(want))) {
				var own []string
				for _, setting := range []string{cluster.CleanupPolicy, cluster.TimestampType} {
					if s.Default[setting] == "" {
						own = append(own, s.Value[setting])
					}
				}
				if got := strings.Join(own, " "); got != want[topic] || s.Err != nil {
					t.Errorf("%s has %q, want %q: %v", topic, got, want[topic], s.Err)
				}
			}
		}))
	}
}

// An earlier release may have created the dead-letter topic with the brokers' default.
func TestCompactedDeadLetterTopicNamesThePolicy(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"sales": 1})
		w.create("p-dead-letter", map[string]string{cluster.CleanupPolicy: "compact"})
		w.putTexts("sales", 0, epoch, `{"x":1}`, "no JSON", `{"x":2}`)
		w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "p-dead-letter", Err: kerr.InvalidRecord, Count: -1})
		p := w.launchSpec(salesSums)
		defer p.stop()
		time.Sleep(20 * time.Second)
		if got := p.problemsOf("p"); !strings.Contains(got, "cleanup.policy=delete") {
			t.Errorf("the problems are %s", got)
		}
	})
}

const salesSums = "pipelines: {p: {source: {topics: sales, format: json}, window: 1m, operations: sum, sink: out}}"

// withoutCoordinator answers as brokers do that cannot create the internal topic of groups (0) or of transactions (1).
func (w *world) withoutCoordinator(kind int8) *kfake.FaultHandle {
	return w.fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1,
		When: func(req kmsg.Request) bool { return req.(*kmsg.FindCoordinatorRequest).CoordinatorType == kind },
	})
}

func TestWorkerNamesTheReplicasOfInternalTopics(t *testing.T) {
	for kind, settings := range [][]string{
		{"offsets.topic.replication.factor"},
		{"transaction.state.log.replication.factor", "transaction.state.log.min.isr"},
	} {
		t.Run(settings[0], virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"sales": 1})
			w.putTexts("sales", 0, epoch, `{"x":1}`)
			fault := w.withoutCoordinator(int8(kind))
			p := w.launchSpec(salesSums)
			defer p.stop()
			time.Sleep(2 * time.Minute)
			for _, setting := range settings {
				if got := p.problemsOf("p"); !strings.Contains(got, setting) {
					t.Errorf("%s is not among the problems: %s", setting, got)
				}
			}
			fault.Remove()
			time.Sleep(time.Minute)
			if got := p.problemsOf("p"); got != "" || len(w.texts("out")) != 1 {
				t.Errorf("after the repair, the results are %v and the problems are %s", w.texts("out"), got)
			}
		}))
	}
}

func TestPlanNamesTheReplicasOfTransactions(t *testing.T) {
	const setting = "transaction.state.log.replication.factor"
	for name, c := range map[string]struct {
		replicas string // The cluster has two brokers.
		change   func(*world)
		isNamed  bool
	}{
		"too few brokers":  {"3", func(*world) {}, true},
		"enough brokers":   {"2", func(*world) {}, false},
		"the topic exists": {"3", func(w *world) { w.create("__transaction_state", nil) }, false},
		"no permission": {"3", func(w *world) {
			w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.ClusterAuthorizationFailed, Count: -1, When: func(req kmsg.Request) bool {
				return req.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker
			}})
		}, false},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newGuardedWorld(t, 1, map[string]int32{"sales": 1}, nil, kfake.BrokerConfigs(map[string]string{setting: c.replicas}))
			c.change(w)
			got := w.planFinds(salesSums, finding.TooFewBrokers)
			namesBoth := strings.Contains(got, setting) && strings.Contains(got, "transaction.state.log.min.isr")
			if namesBoth != c.isNamed {
				t.Errorf("plan says %q", got)
			}
		}))
	}
}

func TestPlanNamesTheReplicasOfOffsets(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"sales": 1})
		w.withoutCoordinator(0)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		report, err := Preview(ctx, w.config("plan"), []*planner.Plan{testkit.Parsed(t, salesSums)}, nil, planapi.Options{})
		if got := fmt.Sprint(report, err); ctx.Err() != nil || !strings.Contains(got, "offsets.topic.replication.factor") {
			t.Errorf("plan says %s", got)
		}
	})
}

// throttleFetches answers every fetch as Kafka does if its records would exceed the client's quota: with a pause and
// no records. That lasts until lift is called.
func (w *world) throttleFetches(pause time.Duration) (lift func()) {
	var lifted atomic.Bool
	w.fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.ThrottleMillis = int32(pause.Milliseconds())
		return resp, nil, !lifted.Load()
	})
	return func() { lifted.Store(true) }
}

func TestConsumerQuotaIsNamed(t *testing.T) {
	// The pauses are short under a generous quota, even if it keeps the worker from catching up.
	for _, pause := range []time.Duration{300 * time.Millisecond, 9 * time.Second} {
		t.Run(pause.String(), virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"sales": 1})
			p := w.launchSpec(salesSums)
			defer p.stop()
			time.Sleep(20 * time.Second)

			lift := w.throttleFetches(min(pause, time.Second))
			w.putTexts("sales", 0, time.Now(), `{"x":1}`)
			time.Sleep(2 * time.Second)
			lift()
			time.Sleep(20 * time.Second)
			if p.log.count("consumer_byte_rate") > 0 {
				t.Error("a few seconds of throttling are a problem")
			}

			lift = w.throttleFetches(pause)
			w.putTexts("sales", 0, time.Now(), `{"x":1}`)
			time.Sleep(30 * time.Second)
			// A broker does not say which of its quotas has caused a pause.
			if got := p.problemsOf("p"); !strings.Contains(got, "(consumer_byte_rate or request_percentage)") {
				t.Errorf("the problems are %q", got)
			}
			lift()
			time.Sleep(time.Minute)
			if got := p.problemsOf("p"); got != "" {
				t.Errorf("without the quota, the problems are %s", got)
			}
		}))
	}
}

func TestQuotaThatHoldsBackASnapshotIsNamed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, _ := monthWorld(t)
		w.putTexts("meters", 0, epoch.Add(time.Second), `{"c":7}`)
		lift := w.throttleFetches(16 * time.Second)
		p := w.launchSpec(fmt.Sprintf(monthly, ""))
		defer p.stop()
		time.Sleep(4 * time.Minute)
		if p.log.count("cannot read the state topic") == 0 || !strings.Contains(p.problemsOf("m"), "consumer_byte_rate") {
			t.Errorf("the problems are %s", p.problemsOf("m"))
		}
		for line := range strings.Lines(p.log.String()) {
			if strings.Contains(line, "cannot read the state topic") && !strings.Contains(line, "consumer_byte_rate") {
				t.Errorf("the quota is not named in %s", line)
			}
		}
		lift()
		time.Sleep(time.Minute)
		if got := strings.Join(w.texts("months"), "\n"); !strings.Contains(got, `"count":3`) {
			t.Errorf("without the quota, the results are %s", got)
		}
	})
}
