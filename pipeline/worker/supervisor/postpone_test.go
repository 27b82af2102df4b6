package supervisor_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A first start reads the topics whose sinks one request creates, and the next look adds the others.
func TestManySinksArePostponed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		all := []string{"src-a", "src-b", "src-c"}
		f := func(start spec.StartKind, untilEnd bool, atFirst int, rollups ...spec.Rollup) {
			t.Helper()
			w := world.New(t, 22, map[string]int32{"src-a": 1, "src-b": 1, "src-c": 1})
			cfg := program.Config(w, "w")
			cfg.Timing, cfg.UntilEnd = supervisor.WithDefaultTiming(cfg.Timing), untilEnd
			plan := w.Plan(func(p *spec.Pipeline) {
				p.Sink.Topic, p.Sink.Partitions, p.Start = "out-{topic}", supervisor.MostCreated/2, spec.Start{Kind: start}
				p.Rollups = rollups
			})
			cfg.Writers = []*planner.Plan{plan}
			r, err := newRun(cfg, plan)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			if err := r.Prepare(context.Background()); err != nil || !slices.Equal(r.Topics.Names(), all[:atFirst]) || len(r.Excluded()) > 0 {
				t.Fatalf("from %s, until the end %v: it reads %v, and excludes %v: %v", start, untilEnd, r.Topics.Names(), r.Excluded().Names(), err)
			}
			if added, err := r.Owner.Discover(context.Background()); err != nil || !slices.Equal(added, all[atFirst:]) {
				t.Errorf("from %s, until the end %v: it adds %v: %v", start, untilEnd, added, err)
			}
			if missing, _ := r.Cluster.Missing(context.Background(), slices.Concat(plan.Sinks("src-a"), plan.Sinks("src-b"), plan.Sinks("src-c"))); len(missing) > 0 {
				t.Errorf("sinks are missing: %v", missing)
			}
		}
		f(spec.StartEarliest, false, 2)
		f(spec.StartEarliest, false, 1, spec.Rollup{Name: "2s", Size: 2 * time.Second, Sink: "slow-{topic}"})
		f(spec.StartLatest, false, 3)
		f(spec.StartEarliest, true, 3)
	})
}

// postponingRun returns a prepared run that has postponed all but the first two topics.
func (o *observatory) postponingRun() *supervisor.Steps {
	plan := observatoryPlan(o.T, "sum")
	plan.Spec.Sink.Partitions = supervisor.MostCreated / 4
	cfg := program.Config(o.World, "w")
	cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
	cfg.Writers = []*planner.Plan{plan}
	r, err := newRun(cfg, plan)
	must(o.World, err)
	must(o.World, r.Prepare(o.T.Context()))
	return r
}

func TestPostponedTopicsAreAskedAboutOnce(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 4)
		o.Create("src-invalid", nil)
		o.sources.register("src-invalid-value", world.Record(`{"name":"v","type":"nosuch"}`))
		r := o.postponingRun()
		defer r.Close()
		o.Fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			for _, topic := range req.(*kmsg.DescribeConfigsRequest).Resources {
				if slices.Contains(o.names, topic.ResourceName) {
					t.Errorf("topic %s is checked again", topic.ResourceName)
				}
			}
			return nil, nil, false
		})
		if added, err := r.Owner.Discover(t.Context()); err != nil || !slices.Equal(added, o.names[2:]) {
			t.Fatalf("the first discovery adds %v: %v", added, err)
		}
		o.wantEachOnce("the first start")
		if got := r.Watched().Status().Problems; len(got) != 1 || got[0].Code != finding.TopicsUnusable {
			t.Errorf("after the discovery, the problems are %v", got)
		}
	})
}

// launchPostponing starts a worker that reads in-a at once, and leaves in-b to its first discovery.
func launchPostponing(w *world.World, settings string) *program.Process {
	p := program.LaunchSpec(w, fmt.Sprintf("pipelines: {m: {source: {topics: 'in-*', format: json}, %s, "+
		"sink: {topic: 'out-{topic}', partitions: %d, config: {retention.ms: 1d}}}}", settings, supervisor.MostCreated))
	time.Sleep(2 * time.Second)
	if !strings.Contains(p.Log.String(), "sinks_later=1") {
		w.T.Fatalf("nothing is postponed: %s", p.Log.String())
	}
	return p
}

func TestPostponedTopicChangesBeforeItIsAdded(t *testing.T) {
	const minutes = "window: 1m, operations: sum"
	begin := func(t *testing.T) (*world.World, *program.Process) {
		w := world.New(t, 1, map[string]int32{"in-a": 1, "in-b": 1})
		w.PutEvery("in-b", time.Now().Add(-time.Hour), time.Minute, 4)
		return w, launchPostponing(w, minutes)
	}
	t.Run("another pipeline fills its sink", world.Virtually(func(t *testing.T) {
		w, p := begin(t)
		defer p.Stop()
		program.MustRun(w, "pipelines: {other: {source: {topics: in-b, format: json}, "+minutes+", sink: out-in-b}}")
		time.Sleep(time.Minute)
		if got := len(w.Texts("out-in-b")); got != 4 {
			t.Errorf("the sink has %d results for 4 windows", got)
		}
	}))
	t.Run("it is recreated", world.Virtually(func(t *testing.T) {
		w, p := begin(t)
		defer p.Stop()
		if _, err := kadm.NewClient(w.Client).DeleteTopic(t.Context(), "in-b"); err != nil {
			t.Fatal(err)
		}
		w.Create("in-b", nil)
		time.Sleep(time.Minute)
		if got := p.ProblemsOf("m"); got != "" || len(p.State("m").Worker.Shards) != 2 {
			t.Errorf("the worker has the shards %v, and the problems %s", p.State("m").Worker.Shards, got)
		}
	}))
}

func TestPostponedTopicIsNotReadWithoutItsStateTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("in-a", map[string]string{"retention.ms": "-1"})
		w.Create("in-b", map[string]string{"retention.ms": "172800000"})
		w.PutTexts("in-a", 0, time.Now(), `{"a":1}`)
		w.PutTexts("in-b", 0, time.Now(), `{"a":1}`)
		w.Enforce(world.RetentionPolicy{Days: 1, HidesRefusal: true, ChecksAll: true})
		p := launchPostponing(w, world.Month)
		defer p.Stop()
		time.Sleep(2 * time.Minute)
		if got := p.ProblemsOf("m"); !strings.HasPrefix(got, "topics-unusable: ") || strings.Count(got, "\n") != 1 {
			t.Errorf("the problems are %s", got)
		}
	})
}

func TestRecreatedPostponedTopicIsCheckedWithItsNewSchema(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 3)
		r := o.postponingRun()
		defer r.Close()
		last := o.names[2]
		_, err := kadm.NewClient(o.Client).DeleteTopic(t.Context(), last)
		must(o.World, err)
		o.Create(last, nil)
		o.evolve(last, "fresh")
		_, err = r.Owner.Discover(t.Context())
		must(o.World, err)
		if out, _ := r.Serde.Output(last); !strings.Contains(fmt.Sprint(out.Sources), "fresh") {
			t.Errorf("the sink has the fields %v", out.Sources)
		}
	})
}
