package kafka

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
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

func TestPostponedTopicsAreAskedAboutOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 4)
		o.create("src-invalid", nil)
		o.sources.register("src-invalid-value", record(`{"name":"v","type":"nosuch"}`))
		plan := observatoryPlan(t, "sum")
		plan.Spec.Sink.Partitions = mostCreated / 4
		cfg := o.config("w")
		cfg.Timing = cfg.Timing.withDefaults()
		cfg.Writers = []*planner.Plan{plan}
		r, err := newRun(cfg, plan)
		o.must(err)
		defer r.close()
		o.must(r.prepare(t.Context()))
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
