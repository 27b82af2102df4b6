package program

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs a worker in the background, until the test stops it.

// LaunchSpec starts a live worker with the timeouts that users have.
func LaunchSpec(w *world.World, text string, options ...kgo.Opt) *Process {
	return Launch(w, func(c *kafka.Config) {
		c.Timing = member.Timing{}
		c.Registries = nil
		c.Options = append(c.Options, options...)
	}, testkit.Parsed(w.T, text))
}

// ProblemsOf returns a line for each active problem of a pipeline.
func (p *Process) ProblemsOf(pipeline string) (all string) {
	for _, problem := range p.State(pipeline).Problems {
		all += fmt.Sprintf("%s: %s\n", problem.Code, problem.First().Text())
	}
	return all
}

// LeavesOut waits until the pipeline t has left out a number of topics, for a reason that contains why.
func LeavesOut(w *world.World, p *Process, topics int, why string) {
	w.T.Helper()
	w.Await("topics are left out: "+why, func() bool {
		u := p.State("t").Unusable
		return u.Topics == topics && strings.Contains(u.Why, why)
	})
}

// Start runs a worker until stop is called. It returns the worker's log.
func Start(w *world.World, plan *planner.Plan, options ...kgo.Opt) (log *world.Journal, stop func()) {
	log = &world.Journal{}
	cfg := Config(w, "")
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	cfg.Options = append(cfg.Options, options...)
	w.Monitor = cfg.Monitor
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		_, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
		done <- err
	}()
	return log, func() {
		w.T.Helper()
		cancel()
		if err := <-done; err != nil {
			w.T.Error(err)
		}
	}
}

// Process is a Run in the background.
type Process struct {
	*monitor.Monitor
	Log    world.Journal
	Cancel context.CancelFunc
	Done   chan error
}

// Launch starts a process. change may be nil. The log of the process is shown if the test fails.
func Launch(w *world.World, change func(*kafka.Config), plans ...*planner.Plan) *Process {
	cfg := Config(w, "")
	ctx, cancel := context.WithCancel(w.T.Context())
	p := &Process{Monitor: cfg.Monitor, Cancel: cancel, Done: make(chan error, 1)}
	cfg.Log = slog.New(slog.NewTextHandler(&p.Log, nil))
	if change != nil {
		change(&cfg)
	}
	go func() {
		_, err := kafka.Run(ctx, cfg, plans)
		p.Done <- err
	}()
	w.T.Cleanup(func() {
		if w.T.Failed() {
			w.T.Log(&p.Log)
		}
	})
	return p
}

// Stop ends the process, and returns the error of its Run.
func (p *Process) Stop() error { p.Cancel(); return <-p.Done }

// HasEnded reports whether Run has returned by itself.
func (p *Process) HasEnded() bool { return len(p.Done) > 0 }

// State returns the status of a pipeline, which is empty until the process has begun to start that pipeline.
func (p *Process) State(name string) status.Pipeline {
	for _, is := range p.Pipelines() {
		if is.Name == name {
			return is
		}
	}
	return status.Pipeline{Name: name}
}

// Conclude stops a process when it has read everything, and checks each window of the world's topics.
func Conclude(w *world.World, p *Process) {
	w.T.Helper()
	w.CaughtUp(world.Sources...)
	if err := p.Stop(); err != nil {
		w.T.Error(err)
	}
	if _, err := UntilEnd(w, func(c *kafka.Config) { c.Options = w.Root }); err != nil {
		w.T.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// RunsLive starts a worker, and returns what stops it.
func RunsLive(w *world.World, plans []*planner.Plan) (stop func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	cfg, done := Config(w, "w"), make(chan error)
	cfg.Timing, w.Monitor = member.Timing{}, cfg.Monitor // with short ones, an hour would take many steps
	go func() { _, err := kafka.Run(ctx, cfg, plans); done <- err }()
	return func() {
		if cancel(); <-done != nil && ctx.Err() == nil {
			w.T.Error("the worker has failed")
		}
	}
}
