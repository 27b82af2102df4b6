package preflight_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has clusters that are set up in an unusual way. .ci/faults/clusters.py plays the same
// cases on real brokers.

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
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sales": 1})
			w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation, Count: -1, When: func(req kmsg.Request) bool {
				isForbidden := func(s kmsg.CreateTopicsRequestTopicConfig) bool { return slices.Contains(c.forbidden, s.Name) }
				return slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics[0].Configs, isForbidden)
			}})
			w.PutTexts("sales", 0, world.Epoch, `{"x":1}`, "no JSON", `{"x":2}`)
			if _, err := program.RunLogged(w, fmt.Sprintf(text, c.config)); err != nil {
				t.Fatal(err)
			}
			want := map[string]string{"out": c.sinks, "out-updates": c.sinks, "p-dead-letter": c.letter}
			for topic, s := range cluster.New(w.Client, cluster.Config{}).Settings(t.Context(), slices.Collect(maps.Keys(want))) {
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
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		w.Create("p-dead-letter", map[string]string{cluster.CleanupPolicy: "compact"})
		w.PutTexts("sales", 0, world.Epoch, `{"x":1}`, "no JSON", `{"x":2}`)
		w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "p-dead-letter", Err: kerr.InvalidRecord, Count: -1})
		p := program.LaunchSpec(w, world.SalesSums)
		defer p.Stop()
		time.Sleep(20 * time.Second)
		if got := p.ProblemsOf("p"); !strings.Contains(got, "cleanup.policy=delete") {
			t.Errorf("the problems are %s", got)
		}
	})
}

// withoutCoordinator answers as brokers do that cannot create the internal topic of groups (0) or of transactions (1).
func withoutCoordinator(w *world.World, kind int8) *kfake.FaultHandle {
	return w.Fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1,
		When: func(req kmsg.Request) bool { return req.(*kmsg.FindCoordinatorRequest).CoordinatorType == kind },
	})
}

func TestWorkerNamesTheReplicasOfInternalTopics(t *testing.T) {
	for kind, settings := range [][]string{
		{"offsets.topic.replication.factor"},
		{"transaction.state.log.replication.factor", "transaction.state.log.min.isr"},
	} {
		t.Run(settings[0], world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sales": 1})
			w.PutTexts("sales", 0, world.Epoch, `{"x":1}`)
			fault := withoutCoordinator(w, int8(kind))
			p := program.LaunchSpec(w, world.SalesSums)
			defer p.Stop()
			time.Sleep(2 * time.Minute)
			for _, setting := range settings {
				if got := p.ProblemsOf("p"); !strings.Contains(got, setting) {
					t.Errorf("%s is not among the problems: %s", setting, got)
				}
			}
			fault.Remove()
			time.Sleep(3 * time.Minute) // The window waits for two.
			if got := p.ProblemsOf("p"); got != "" || len(w.Texts("out")) != 1 {
				t.Errorf("after the repair, the results are %v and the problems are %s", w.Texts("out"), got)
			}
		}))
	}
}

func TestPlanNamesTheReplicasOfTransactions(t *testing.T) {
	const setting = "transaction.state.log.replication.factor"
	for name, c := range map[string]struct {
		replicas string // The cluster has two brokers.
		change   func(*world.World)
		isNamed  bool
	}{
		"too few brokers":  {"3", func(*world.World) {}, true},
		"enough brokers":   {"2", func(*world.World) {}, false},
		"the topic exists": {"3", func(w *world.World) { w.Create("__transaction_state", nil) }, false},
		"no permission": {"3", func(w *world.World) {
			w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.ClusterAuthorizationFailed, Count: -1, When: func(req kmsg.Request) bool {
				return req.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker
			}})
		}, false},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.NewGuarded(t, 1, map[string]int32{"sales": 1}, nil, kfake.BrokerConfigs(map[string]string{setting: c.replicas}))
			c.change(w)
			got := planFinds(w, world.SalesSums, finding.TooFewBrokers)
			namesBoth := strings.Contains(got, setting) && strings.Contains(got, "transaction.state.log.min.isr")
			if namesBoth != c.isNamed {
				t.Errorf("plan says %q", got)
			}
		}))
	}
}

func TestPlanNamesTheReplicasOfOffsets(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		withoutCoordinator(w, 0)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		report, err := plan.Preview(ctx, program.Config(w, "plan"), []*planner.Plan{testkit.Parsed(t, world.SalesSums)}, nil, plan.Options{})
		if got := fmt.Sprint(report, err); ctx.Err() != nil || !strings.Contains(got, "offsets.topic.replication.factor") {
			t.Errorf("plan says %s", got)
		}
	})
}

// throttleFetches answers every fetch as Kafka does if its records would exceed the client's quota: with a pause and
// no records. That lasts until lift is called.
func throttleFetches(w *world.World, pause time.Duration) (lift func()) {
	var lifted atomic.Bool
	w.Fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.ThrottleMillis = int32(pause.Milliseconds())
		return resp, nil, !lifted.Load()
	})
	return func() { lifted.Store(true) }
}

func TestConsumerQuotaIsNamed(t *testing.T) {
	// The pauses are short under a generous quota, even if it keeps the worker from catching up.
	for _, pause := range []time.Duration{300 * time.Millisecond, 9 * time.Second} {
		t.Run(pause.String(), world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sales": 1})
			p := program.LaunchSpec(w, world.SalesSums)
			defer p.Stop()
			time.Sleep(20 * time.Second)

			lift := throttleFetches(w, min(pause, time.Second))
			w.PutTexts("sales", 0, time.Now(), `{"x":1}`)
			time.Sleep(2 * time.Second)
			lift()
			time.Sleep(20 * time.Second)
			if p.Log.Count("consumer_byte_rate") > 0 {
				t.Error("a few seconds of throttling are a problem")
			}

			lift = throttleFetches(w, pause)
			w.PutTexts("sales", 0, time.Now(), `{"x":1}`)
			time.Sleep(30 * time.Second)
			// A broker does not say which of its quotas has caused a pause.
			if got := p.ProblemsOf("p"); !strings.Contains(got, "(consumer_byte_rate or request_percentage)") {
				t.Errorf("the problems are %q", got)
			}
			lift()
			time.Sleep(time.Minute)
			if got := p.ProblemsOf("p"); got != "" {
				t.Errorf("without the quota, the problems are %s", got)
			}
		}))
	}
}

func TestQuotaThatHoldsBackASnapshotIsNamed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, _ := program.MonthWorld(t)
		w.PutTexts("meters", 0, world.Epoch.Add(time.Second), `{"c":7}`)
		lift := throttleFetches(w, 16*time.Second)
		p := program.LaunchSpec(w, fmt.Sprintf(world.Monthly, ""))
		defer p.Stop()
		time.Sleep(4 * time.Minute)
		if p.Log.Count("cannot read the state topic") == 0 || !strings.Contains(p.ProblemsOf("m"), "consumer_byte_rate") {
			t.Errorf("the problems are %s", p.ProblemsOf("m"))
		}
		for line := range strings.Lines(p.Log.String()) {
			if strings.Contains(line, "cannot read the state topic") && !strings.Contains(line, "consumer_byte_rate") {
				t.Errorf("the quota is not named in %s", line)
			}
		}
		lift()
		time.Sleep(3 * time.Minute) // The window waits for two.
		if got := strings.Join(w.Texts("months"), "\n"); !strings.Contains(got, `"count":3`) {
			t.Errorf("without the quota, the results are %s", got)
		}
	})
}
