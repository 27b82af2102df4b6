package supervisor_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// trap is a log that panics in the goroutine that writes a certain line for the pipeline bad.
type trap struct {
	slog.Handler
	line string
	bad  bool
}

func (h trap) WithAttrs(attrs []slog.Attr) slog.Handler {
	return trap{h.Handler.WithAttrs(attrs), h.line, h.bad || attrs[0].Equal(slog.String("pipeline", "bad"))}
}

func (h trap) Handle(ctx context.Context, r slog.Record) error {
	if h.bad && strings.Contains(r.Message, h.line) {
		panic("a bug")
	}
	return h.Handler.Handle(ctx, r)
}

func timedPlan(t *testing.T, name string) *planner.Plan {
	return testkit.Parsed(t, "pipelines: {"+name+": {source: {topics: "+name+"*, format: json, time: at}, window: {size: 1s, grace: 1s}, operations: max, idle: 50ms, sink: out-"+name+"}}")
}

func TestPanicStopsOnlyItsPipeline(t *testing.T) {
	for goroutine, c := range map[string]struct{ line, frame string }{
		"start":      {"will wait for one", "awaitTopics"},
		"assignment": {"partitions assigned", "onAssigned"},
		"reader":     {"decades in the past", "dispatch"},
		"worker":     {"keeps records for only", "Step"},
		"discovery":  {"new topics", "discoverTopics"},
	} {
		t.Run(goroutine, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"good": 1})
			if goroutine != "start" {
				w.Create("bad", nil)
			}
			p := program.Launch(w, func(cfg *kafka.Config) {
				cfg.Log, cfg.Timing.Discover = slog.New(trap{Handler: cfg.Log.Handler(), line: c.line}), 100*time.Millisecond
			}, timedPlan(t, "bad"), timedPlan(t, "good"))
			if goroutine != "start" {
				w.Await("the assignment", func() bool { return p.Log.Count("partitions assigned") == 2 || p.Log.Count("stack=") > 0 })
				w.PutTexts("bad", 0, world.Epoch, `{"at":1,"n":1}`, `{"at":100,"n":1}`)
				w.Create("badge", nil)
			}
			w.Await("the stop", func() bool { return p.Log.Count("The pipeline has stopped: ") > 0 })
			w.PutTexts("good", 0, world.Epoch, `{"at":1700000000,"n":1}`, `{"at":1700000100,"n":1}`)
			w.Await("a result of the other pipeline", func() bool { return p.State("good").Results > 0 })
			if got := p.State("bad").State; got != status.Stopped || p.Log.Count("stack=") != 1 || p.Log.Count(")."+c.frame+"(") == 0 {
				t.Errorf("the state is %v; want it stopped, with one stack through %s", got, c.frame)
			}
			if err := p.Stop(); err == nil || !strings.HasPrefix(err.Error(), "pipeline bad: panic: a bug") {
				t.Errorf("Run returns %v", err)
			}
		})
	}
}

func TestPanicInCheckRejectsReload(t *testing.T) {
	w, reloads, done := world.New(t, 1, map[string]int32{"good": 1, "bad": 1}), make(chan supervisor.Reload), make(chan error)
	good, bad := timedPlan(t, "good"), timedPlan(t, "bad")
	bad.Spec.Sources = nil // no longer what was compiled
	p := program.Launch(w, func(cfg *kafka.Config) { cfg.Reloads = reloads }, good)
	reloads <- supervisor.Reload{Plans: []*planner.Plan{good, bad}, Done: func(err error) { done <- err }}
	if err := <-done; err == nil || !strings.Contains(err.Error(), "pipeline bad: panic: ") || p.Log.Count("stack=") != 1 {
		t.Errorf("the reload gives %v; want the panic, with its stack in the log", err)
	}
	w.PutTexts("good", 0, world.Epoch, `{"at":1700000000,"n":1}`, `{"at":1700000100,"n":1}`)
	w.Await("a result", func() bool { return p.State("good").Results > 0 })
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
}
