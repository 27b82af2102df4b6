package supervisor_test

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A topic that cannot be used is left out and named: while a worker runs, and at its next start.
func TestUnusableTopicHoldsUpNoOther(t *testing.T) {
	for why, create := range map[string]func(*world.World){
		"it is compacted":  func(w *world.World) { w.Create("src-x", map[string]string{"cleanup.policy": "compact"}) },
		"its retention.ms": func(w *world.World) { w.Create("src-x", map[string]string{"retention.ms": "1000"}) },
		"not valid Avro": func(w *world.World) {
			w.Register(world.Record(`{"name":"v","type":"nosuch"}`), "src-x")
			w.Create("src-x", nil)
		},
		"cannot create topic": func(w *world.World) {
			w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Topic: "src-x-aggregated", Err: kerr.InvalidTopicException, Count: -1})
			w.Create("src-x", nil)
		},
	} {
		t.Run(why, func(t *testing.T) {
			w := world.New(t, 1, world.FedTopics())
			w.FeedAll(50, world.Sources...)
			p := program.Launch(w, nil, w.Plan(nil))
			w.CaughtUp(world.Sources...)
			create(w)
			program.LeavesOut(w, p, 1, why)
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
			w.FeedAll(50, world.Sources...)
			if _, err := program.UntilEnd(w, nil); err == nil || !strings.Contains(err.Error(), "topic src-x: ") || !strings.Contains(err.Error(), why) {
				t.Errorf("got %v", err)
			}
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
		})
	}
}

func TestOneSourceIsDenied(t *testing.T) {
	w := world.NewWithACLs(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	p := program.Launch(w, func(c *kafka.Config) { c.Options = []kgo.Opt{world.AsUser("worker")} }, w.Plan(nil))
	w.CaughtUp(world.Sources...)
	allow := w.Deny("src-a", kadm.OpRead)
	w.FeedAll(50, world.Sources...)
	program.LeavesOut(w, p, 1, "no permission to fetch topic src-a")
	w.CaughtUp(world.Sources[2:]...)
	allow()
	program.LeavesOut(w, p, 0, "")
	program.Conclude(w, p)
}

func TestRetentionCutsOneTopic(t *testing.T) {
	w := world.New(t, 1, world.TwoTopics())
	w.FeedAll(50, world.Sources...)
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.CloseOpen = false }); err != nil {
		t.Fatal(err)
	}
	w.FeedAll(50, world.Sources...)
	if err := w.Fake.DeleteRecords("src-a", 0, 70); err != nil {
		t.Fatal(err)
	}
	if _, err := program.UntilEnd(w, nil); err == nil || !strings.Contains(err.Error(), "topic src-a, partition 0: retention has removed") || w.Behind(world.Sources[2:]...) {
		t.Errorf("got %v; the other topic is behind: %v", err, w.Behind(world.Sources[2:]...))
	}
}

// Windows of a shared sink do not wait for a topic that was never usable. They wait for one that was read.
func TestUnusableTopicOfASharedSink(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	w.Create("src-x", map[string]string{"cleanup.policy": "compact"})
	plan := w.Plan(func(p *spec.Pipeline) { p.Sink.Topic = "all" })
	p := program.Launch(w, nil, plan)
	program.LeavesOut(w, p, 1, "src-x")
	w.CaughtUp(world.Sources...)
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
	change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	if _, err := kadm.NewClient(w.Client).AlterTopicConfigs(t.Context(), change, "src-a"); err != nil {
		t.Fatal(err)
	}
	w.FeedAll(50, world.Sources...)
	p = program.Launch(w, nil, plan)
	w.Await("the process ends", p.HasEnded)
	if err := p.Stop(); err == nil || !strings.Contains(err.Error(), "topic src-a: it is compacted") || !w.Behind(world.Sources[2:]...) {
		t.Errorf("got %v", err)
	}
}

func TestDeletedTopicHoldsUpNoOther(t *testing.T) {
	for _, sink := range []string{"{topic}-aggregated", "all"} {
		t.Run(sink, func(t *testing.T) {
			w := world.New(t, 1, world.FedTopics())
			w.FeedAll(50, world.Sources...)
			p := program.Launch(w, nil, w.Plan(func(p *spec.Pipeline) { p.Sink.Topic = sink }))
			w.CaughtUp(world.Sources...)
			if err := w.Fake.DeleteTopic("src-a"); err != nil {
				t.Fatal(err)
			}
			w.Await("the worker notices", func() bool { return p.Log.Count("code=topic-deleted") > 0 })
			before := p.State("t").Results
			w.FeedAll(200, world.Sources[2:]...)
			w.Await("more results", func() bool { return p.State("t").Results > before })
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

// The only record of a topic is of a device without a clock. Brokers take times before 1970 for other questions.
func TestRecordOf1970(t *testing.T) {
	w := world.New(t, 1, world.TwoTopics())
	w.PutTexts("src-a", 0, time.UnixMilli(1000), string(w.ValueOf("src-a", 1000, 7)))
	a := stream.Partition{Topic: "src-a"}
	for ms := int64(-6); ms < 0; ms++ {
		if found, err := cluster.New(w.Client, cluster.Config{}).Logs(t.Context(), cluster.NewClock()).AtTime([]stream.Partition{a}, ms*1e6); err != nil || found[a].Time != 1e9 {
			t.Errorf("the first record after %d ms: %v, %v", ms, found, err)
		}
	}
	w.Truth[world.Window{Sink: "src-a-aggregated", End: 2000}] = world.Sums{Count: 1, Sum: 7}
	for _, last := range []bool{false, true} {
		w.Feed(stream.Partition{Topic: "src-b"}, 50)
		if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.CloseOpen = last }); err != nil {
			t.Fatal(err)
		}
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// Brokers do not list a topic to a user without any permission for it. It was not deleted, so a shared sink waits for it.
func TestTopicIsHidden(t *testing.T) {
	for sink, left := range map[string]int{"{topic}-aggregated": 1, "all": 2} {
		t.Run(sink, func(t *testing.T) {
			w := world.NewWithACLs(t, 1, world.FedTopics())
			w.FeedAll(50, world.Sources...)
			p := program.Launch(w, func(c *kafka.Config) { c.Options = []kgo.Opt{world.AsUser("worker")} }, w.Plan(func(p *spec.Pipeline) { p.Sink.Topic = sink }))
			w.CaughtUp(world.Sources...)
			allow := w.Deny("src-a", kadm.OpAll)
			w.FeedAll(50, world.Sources...)
			if left == 1 {
				program.LeavesOut(w, p, 1, "topic src-a: no permission")
				w.CaughtUp(world.Sources[2:]...)
			} else {
				w.Await("the pipeline waits", func() bool { return strings.HasPrefix(p.State("t").Error, "topic src-a: no permission") })
			}
			allow()
			w.CaughtUp(world.Sources...)
			if err := p.Stop(); err != nil || p.Log.Count("code=late-") > 0 {
				t.Errorf("%v, or late records", err)
			}
		})
	}
}

func TestOneSubjectIsReadOnly(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	var writable atomic.Bool
	p := program.Launch(w, func(c *kafka.Config) {
		c.Registries["sink"] = failing(t, w.Sink, 42205, func(r *http.Request) bool {
			return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "src-a") && !writable.Load()
		})
	}, w.Plan(nil))
	program.LeavesOut(w, p, 1, "topic src-a: the sink registry")
	w.CaughtUp(world.Sources[2:]...)
	writable.Store(true)
	program.Conclude(w, p)
}

// While a topic is left out, the spec may name a field that only it has. With start: latest, it begins
// where the pipeline began.
func TestLeftOutTopicBeginsWithTheOthers(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"m-a": 1, "m-b": 1})
	w.Put("m-a", 0, "", world.Epoch, world.Fields{"index": 3, "value0": 1.0})
	w.PutAs(world.Record(`{"name":"value0","type":"double"}`), "m-b", 0, "", world.Epoch, world.Fields{"value0": 10.0})
	fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Topic: "m-a-aggregated", Err: kerr.ThrottlingQuotaExceeded, Count: -1})
	p := program.Launch(w, nil, testkit.Parsed(t, "pipelines: {t: {source: 'm-*', start: latest, group_by: index, window: 1s, operations: sum}}"))
	w.Await("the other topic has begun", func() bool { return p.State("t").Commits.Count > 0 })
	w.Put("m-a", 0, "", time.Now().Add(2*time.Second), world.Fields{"index": 3, "value0": 1.0}, world.Fields{"index": 3, "value0": 2.0})
	fault.Remove()
	w.Await("its records count", func() bool { return p.State("t").Counts[stream.Partition{Topic: "m-a"}].Aggregated == 2 })
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
}
