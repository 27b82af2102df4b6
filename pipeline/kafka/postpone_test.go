package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A first start reads the topics whose sinks one request creates, and the next look adds the others.
func TestManySinksArePostponed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		all := []string{"src-a", "src-b", "src-c"}
		f := func(start spec.StartKind, untilEnd bool, atFirst int, rollups ...spec.Rollup) {
			t.Helper()
			w := newWorld(t, 22, map[string]int32{"src-a": 1, "src-b": 1, "src-c": 1})
			cfg := w.config("w")
			cfg.Timing, cfg.UntilEnd = cfg.Timing.withDefaults(), untilEnd
			plan := w.plan(func(p *spec.Pipeline) {
				p.Sink.Topic, p.Sink.Partitions, p.Start = "out-{topic}", mostCreated/2, spec.Start{Kind: start}
				p.Rollups = rollups
			})
			cfg.Writers = []*planner.Plan{plan}
			r, err := newRun(cfg, plan)
			if err != nil {
				t.Fatal(err)
			}
			defer r.close()
			if err := r.prepare(context.Background()); err != nil || !slices.Equal(r.work.Topics.Names(), all[:atFirst]) || len(r.excluded) > 0 {
				t.Fatalf("from %s, until the end %v: it reads %v, and excludes %v: %v", start, untilEnd, r.work.Topics.Names(), r.excluded.Names(), err)
			}
			if added, err := r.Discover(context.Background()); err != nil || !slices.Equal(added, all[atFirst:]) {
				t.Errorf("from %s, until the end %v: it adds %v: %v", start, untilEnd, added, err)
			}
			if missing, _ := r.cluster.Missing(context.Background(), slices.Concat(plan.Sinks("src-a"), plan.Sinks("src-b"), plan.Sinks("src-c"))); len(missing) > 0 {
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
func (o *observatory) postponingRun() *run {
	plan := observatoryPlan(o.t, "sum")
	plan.Spec.Sink.Partitions = mostCreated / 4
	cfg := o.config("w")
	cfg.Timing = cfg.Timing.withDefaults()
	cfg.Writers = []*planner.Plan{plan}
	r, err := newRun(cfg, plan)
	o.must(err)
	o.must(r.prepare(o.t.Context()))
	return r
}

func TestPostponedTopicsAreAskedAboutOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 4)
		o.create("src-invalid", nil)
		o.sources.register("src-invalid-value", record(`{"name":"v","type":"nosuch"}`))
		r := o.postponingRun()
		defer r.close()
		o.fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			for _, topic := range req.(*kmsg.DescribeConfigsRequest).Resources {
				if slices.Contains(o.names, topic.ResourceName) {
					t.Errorf("topic %s is checked again", topic.ResourceName)
				}
			}
			return nil, nil, false
		})
		if added, err := r.Discover(t.Context()); err != nil || !slices.Equal(added, o.names[2:]) {
			t.Fatalf("the first discovery adds %v: %v", added, err)
		}
		o.wantEachOnce("the first start")
		if got := r.watch.snapshot().Problems; len(got) != 1 || got[0].Code != finding.TopicsUnusable {
			t.Errorf("after the discovery, the problems are %v", got)
		}
	})
}

// launchPostponing starts a worker that reads in-a at once, and leaves in-b to its first discovery.
func (w *world) launchPostponing(settings string) *process {
	p := w.launchSpec(fmt.Sprintf("pipelines: {m: {source: {topics: 'in-*', format: json}, %s, "+
		"sink: {topic: 'out-{topic}', partitions: %d, config: {retention.ms: 1d}}}}", settings, mostCreated))
	time.Sleep(2 * time.Second)
	if !strings.Contains(p.log.String(), "sinks_later=1") {
		w.t.Fatalf("nothing is postponed: %s", p.log.String())
	}
	return p
}

func TestPostponedTopicChangesBeforeItIsAdded(t *testing.T) {
	const minutes = "window: 1m, operations: sum"
	begin := func(t *testing.T) (*world, *process) {
		w := newWorld(t, 1, map[string]int32{"in-a": 1, "in-b": 1})
		w.putEvery("in-b", time.Now().Add(-time.Hour), time.Minute, 4)
		return w, w.launchPostponing(minutes)
	}
	t.Run("another pipeline fills its sink", virtually(func(t *testing.T) {
		w, p := begin(t)
		defer p.stop()
		w.mustRun("pipelines: {other: {source: {topics: in-b, format: json}, " + minutes + ", sink: out-in-b}}")
		time.Sleep(time.Minute)
		if got := len(w.texts("out-in-b")); got != 4 {
			t.Errorf("the sink has %d results for 4 windows", got)
		}
	}))
	t.Run("it is recreated", virtually(func(t *testing.T) {
		w, p := begin(t)
		defer p.stop()
		if _, err := kadm.NewClient(w.client).DeleteTopic(t.Context(), "in-b"); err != nil {
			t.Fatal(err)
		}
		w.create("in-b", nil)
		time.Sleep(time.Minute)
		if got := p.problemsOf("m"); got != "" || len(p.state("m").Worker.Shards) != 2 {
			t.Errorf("the worker has the shards %v, and the problems %s", p.state("m").Worker.Shards, got)
		}
	}))
}

func TestPostponedTopicIsNotReadWithoutItsStateTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("in-a", map[string]string{"retention.ms": "-1"})
		w.create("in-b", map[string]string{"retention.ms": "172800000"})
		w.putTexts("in-a", 0, time.Now(), `{"a":1}`)
		w.putTexts("in-b", 0, time.Now(), `{"a":1}`)
		w.enforce(retentionPolicy{days: 1, hidesRefusal: true, checksAll: true})
		p := w.launchPostponing(month)
		defer p.stop()
		time.Sleep(2 * time.Minute)
		if got := p.problemsOf("m"); !strings.HasPrefix(got, "topics-unusable: ") || strings.Count(got, "\n") != 1 {
			t.Errorf("the problems are %s", got)
		}
	})
}

func TestRecreatedPostponedTopicIsCheckedWithItsNewSchema(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 3)
		r := o.postponingRun()
		defer r.close()
		last := o.names[2]
		_, err := kadm.NewClient(o.client).DeleteTopic(t.Context(), last)
		o.must(err)
		o.create(last, nil)
		o.evolve(last, "fresh")
		_, err = r.Discover(t.Context())
		o.must(err)
		if out, _ := r.work.Serde.Output(last); !strings.Contains(fmt.Sprint(out.Sources), "fresh") {
			t.Errorf("the sink has the fields %v", out.Sources)
		}
	})
}
