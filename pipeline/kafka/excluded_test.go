package kafka

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (w *world) leavesOut(p *process, topics int, why string) {
	w.t.Helper()
	w.await("topics are left out: "+why, func() bool {
		u := p.state("t").Unusable
		return u.Topics == topics && strings.Contains(u.Why, why)
	})
}

// A topic that cannot be used is left out and named: while a worker runs, and at its next start.
func TestUnusableTopicHoldsUpNoOther(t *testing.T) {
	for why, create := range map[string]func(*world){
		"it is compacted":  func(w *world) { w.create("src-x", map[string]string{"cleanup.policy": "compact"}) },
		"its retention.ms": func(w *world) { w.create("src-x", map[string]string{"retention.ms": "1000"}) },
		"not valid Avro": func(w *world) {
			w.register(record(`{"name":"v","type":"nosuch"}`), "src-x")
			w.create("src-x", nil)
		},
		"cannot create topic": func(w *world) {
			w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Topic: "src-x-aggregated", Err: kerr.InvalidTopicException, Count: -1})
			w.create("src-x", nil)
		},
	} {
		t.Run(why, func(t *testing.T) {
			w := newWorld(t, 1, twoTopics())
			w.feedAll(50, sources...)
			p := w.launch(nil, w.plan(nil))
			w.caughtUp(sources...)
			create(w)
			w.leavesOut(p, 1, why)
			if err := p.stop(); err != nil {
				t.Error(err)
			}
			w.feedAll(50, sources...)
			if _, err := w.untilEnd(nil); err == nil || !strings.Contains(err.Error(), "topic src-x: ") || !strings.Contains(err.Error(), why) {
				t.Errorf("got %v", err)
			}
			w.check(w.results(w.topics()...), math.MaxInt64)
		})
	}
}

// deny takes a permission from the workers' user, until allow is called.
func (w *world) deny(topic string, op kadm.ACLOperation) (allow func()) {
	acl := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(op).Deny("User:worker").DenyHosts("*")
	if _, err := kadm.NewClient(w.client).CreateACLs(w.t.Context(), acl); err != nil {
		w.t.Fatal(err)
	}
	return func() {
		if _, err := kadm.NewClient(w.client).DeleteACLs(w.t.Context(), acl); err != nil {
			w.t.Fatal(err)
		}
	}
}

func TestOneSourceIsDenied(t *testing.T) {
	w := newACLWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	p := w.launch(func(c *Config) { c.Options = []kgo.Opt{asUser("worker")} }, w.plan(nil))
	w.caughtUp(sources...)
	allow := w.deny("src-a", kadm.OpRead)
	w.feedAll(50, sources...)
	w.leavesOut(p, 1, "no permission to fetch topic src-a")
	w.caughtUp(sources[2:]...)
	allow()
	w.leavesOut(p, 0, "")
	w.conclude(p)
}

func TestRetentionCutsOneTopic(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	if _, err := w.untilEnd(func(c *Config) { c.CloseOpen = false }); err != nil {
		t.Fatal(err)
	}
	w.feedAll(50, sources...)
	if err := w.fake.DeleteRecords("src-a", 0, 70); err != nil {
		t.Fatal(err)
	}
	if _, err := w.untilEnd(nil); err == nil || !strings.Contains(err.Error(), "topic src-a, partition 0: retention has removed") || w.behind(sources[2:]...) {
		t.Errorf("got %v; the other topic is behind: %v", err, w.behind(sources[2:]...))
	}
}

// Windows of a shared sink do not wait for a topic that was never usable. They wait for one that was read.
func TestUnusableTopicOfASharedSink(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	w.create("src-x", map[string]string{"cleanup.policy": "compact"})
	plan := w.plan(func(p *spec.Pipeline) { p.Sink.Topic = "all" })
	p := w.launch(nil, plan)
	w.leavesOut(p, 1, "src-x")
	w.caughtUp(sources...)
	if err := p.stop(); err != nil {
		t.Error(err)
	}
	change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	if _, err := kadm.NewClient(w.client).AlterTopicConfigs(t.Context(), change, "src-a"); err != nil {
		t.Fatal(err)
	}
	w.feedAll(50, sources...)
	p = w.launch(nil, plan)
	w.await("the process ends", p.hasEnded)
	if err := p.stop(); err == nil || !strings.Contains(err.Error(), "topic src-a: it is compacted") || !w.behind(sources[2:]...) {
		t.Errorf("got %v", err)
	}
}

func TestDeletedTopicHoldsUpNoOther(t *testing.T) {
	for _, sink := range []string{"{topic}-aggregated", "all"} {
		t.Run(sink, func(t *testing.T) {
			w := newWorld(t, 1, twoTopics())
			w.feedAll(50, sources...)
			p := w.launch(nil, w.plan(func(p *spec.Pipeline) { p.Sink.Topic = sink }))
			w.caughtUp(sources...)
			if err := w.fake.DeleteTopic("src-a"); err != nil {
				t.Fatal(err)
			}
			w.await("the worker notices", func() bool { return p.log.count("code=topic-deleted") > 0 })
			before := p.state("t").Results
			w.feedAll(200, sources[2:]...)
			w.await("more results", func() bool { return p.state("t").Results > before })
			if err := p.stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

// The only record of a topic is of a device without a clock. Brokers take times before 1970 for other questions.
func TestRecordOf1970(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.putTexts("src-a", 0, time.UnixMilli(1000), string(w.valueOf("src-a", 1000, 7)))
	a := stream.Partition{Topic: "src-a"}
	for ms := int64(-6); ms < 0; ms++ {
		if found, err := cluster.New(w.client, cluster.Config{}).Logs(t.Context(), cluster.NewClock()).AtTime([]stream.Partition{a}, ms*1e6); err != nil || found[a].Time != 1e9 {
			t.Errorf("the first record after %d ms: %v, %v", ms, found, err)
		}
	}
	w.truth[window{"src-a-aggregated", 2000}] = sums{1, 7}
	for _, last := range []bool{false, true} {
		w.feed(stream.Partition{Topic: "src-b"}, 50)
		if _, err := w.untilEnd(func(c *Config) { c.CloseOpen = last }); err != nil {
			t.Fatal(err)
		}
	}
	w.check(w.results(w.topics()...), math.MaxInt64)
}

// Brokers do not list a topic to a user without any permission for it. It was not deleted, so a shared sink waits for it.
func TestTopicIsHidden(t *testing.T) {
	for sink, left := range map[string]int{"{topic}-aggregated": 1, "all": 2} {
		t.Run(sink, func(t *testing.T) {
			w := newACLWorld(t, 1, twoTopics())
			w.feedAll(50, sources...)
			p := w.launch(func(c *Config) { c.Options = []kgo.Opt{asUser("worker")} }, w.plan(func(p *spec.Pipeline) { p.Sink.Topic = sink }))
			w.caughtUp(sources...)
			allow := w.deny("src-a", kadm.OpAll)
			w.feedAll(50, sources...)
			if left == 1 {
				w.leavesOut(p, 1, "topic src-a: no permission")
				w.caughtUp(sources[2:]...)
			} else {
				w.await("the pipeline waits", func() bool { return strings.HasPrefix(p.state("t").Error, "topic src-a: no permission") })
			}
			allow()
			w.caughtUp(sources...)
			if err := p.stop(); err != nil || p.log.count("code=late-") > 0 {
				t.Errorf("%v, or late records", err)
			}
		})
	}
}

func TestOneSubjectIsReadOnly(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	var writable atomic.Bool
	p := w.launch(func(c *Config) {
		c.Registries["sink"] = failing(t, w.sink, 42205, func(r *http.Request) bool {
			return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "src-a") && !writable.Load()
		})
	}, w.plan(nil))
	w.leavesOut(p, 1, "topic src-a: the sink registry")
	w.caughtUp(sources[2:]...)
	writable.Store(true)
	w.conclude(p)
}

// While a topic is left out, the spec may name a field that only it has. With start: latest, it begins
// where the pipeline began.
func TestLeftOutTopicBeginsWithTheOthers(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"m-a": 1, "m-b": 1})
	w.put("m-a", 0, "", epoch, fields{"index": 3, "value0": 1.0})
	w.putAs(record(`{"name":"value0","type":"double"}`), "m-b", 0, "", epoch, fields{"value0": 10.0})
	fault := w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Topic: "m-a-aggregated", Err: kerr.ThrottlingQuotaExceeded, Count: -1})
	p := w.launch(nil, testkit.Parsed(t, "pipelines: {t: {source: 'm-*', start: latest, group_by: index, window: 1s, operations: sum}}"))
	w.await("the other topic has begun", func() bool { return p.state("t").Commits.Count > 0 })
	w.put("m-a", 0, "", time.Now().Add(2*time.Second), fields{"index": 3, "value0": 1.0}, fields{"index": 3, "value0": 2.0})
	fault.Remove()
	w.await("its records count", func() bool { return p.state("t").Counts[stream.Partition{Topic: "m-a"}].Aggregated == 2 })
	if err := p.stop(); err != nil {
		t.Error(err)
	}
}
