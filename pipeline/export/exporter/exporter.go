// Package exporter runs the export of one pipeline in a worker. It joins the consumer group of the export, which gives
// each sink to one worker (group.go), and runs a feed for each sink that it owns (job.go). It retries after every
// failure, and reports the problems and the status of its feeds (report.go).
//
// A feed resumes at the offsets in the database. The group divides the work and shows the lag to the usual tools. Its
// offsets also reveal sinks that the pipeline no longer writes, and results that expired before their first export.
package exporter

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Timing has the fields of member.Timing that an export uses.
type Timing struct {
	Session, Heartbeat, Rebalance, Discover, Refusal, MetadataMin time.Duration
}

// Config is what an Exporter needs.
type Config struct {
	Plan     *planner.Plan
	Group    string    // the consumer group of the export
	Loaded   time.Time // when the spec was loaded; the workers with the newest version do the work
	Options  []kgo.Opt // of a Kafka client, with the brokers
	Timing   Timing
	Cluster  *cluster.Client
	Registry *registry.Client // of the sinks; nil if there is none
	Shared   *Shared

	Problems *problems.Board
	Commands advice.Commands
	Log      *slog.Logger
	// Publish is called with the state of the sinks that this worker exports, about once a second. rows and withdrawn
	// count what has been sent since the previous call.
	Publish func(exports []status.Export, rows, withdrawn int)
}

// Exporter is the export of one pipeline.
type Exporter struct {
	Config
	changed chan struct{} // signals that targets or assigned have changed

	mu       sync.Mutex
	targets  map[string]table.Target // by sink
	assigned []string                // the sinks that the group has given to this worker
	exports  map[string]status.Export
	// unpublished counts what the jobs have sent since the last call of Publish.
	unpublished struct{ rows, withdrawn int }
	// firstUnknown is when a result first had a field that this spec cannot have written.
	firstUnknown time.Time
}

// New returns an Exporter without sinks.
func New(cfg Config) *Exporter {
	return &Exporter{
		Config:  cfg,
		changed: make(chan struct{}, 1),
		targets: map[string]table.Target{},
		exports: map[string]status.Export{},
	}
}

// Add makes the Exporter export the sinks of some source topics, which must have been created. outputs describes the
// results of each topic, or has nil. It can be called at any time.
func (e *Exporter) Add(outputs map[string]*stream.Output) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for topic, output := range outputs {
		for _, target := range table.Targets(e.Plan, topic, output) {
			e.targets[target.Sink] = target
		}
	}
	e.signal()
}

// addOrphans adds the sinks that have been exported before, and whose source topics have been deleted since. They may
// still have results that their tables lack. It must follow Add, which knows more about the results of the other sinks.
func (e *Exporter) addOrphans(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.Timing.Refusal)
	defer cancel()
	committed, err := e.Cluster.PlainOffsets(ctx, e.Group)
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, sink := range cluster.TopicsOf(partitionsOf(committed)) {
		if _, isKnown := e.targets[sink]; isKnown {
			continue
		}
		if target, ok := table.TargetOfSink(e.Plan, sink); ok {
			e.targets[sink] = target
		}
	}
	return err
}

func (e *Exporter) signal() {
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

func (e *Exporter) targetOf(sink string) table.Target {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.targets[sink]
}

// state returns all sinks, and those of them that this worker owns.
func (e *Exporter) state() (sinks, owned []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	sinks = slices.Sorted(maps.Keys(e.targets))
	for _, sink := range e.assigned {
		if _, isKnown := e.targets[sink]; isKnown {
			owned = append(owned, sink)
		}
	}
	return sinks, owned
}

// Run exports the sinks that the consumer group gives to this worker, until ctx ends.
func (e *Exporter) Run(ctx context.Context) {
	member := &member{Exporter: e}
	defer member.leave()
	defer e.publishAll()
	running := map[string]func(){} // the function that stops the job of each sink
	defer func() {
		for _, stop := range running {
			stop()
		}
	}()

	ctx, cancel := context.WithCancel(ctx)
	var noticing guard.Group
	noticing.Go(func() { e.noticeTables(ctx) })
	defer noticing.Wait()
	defer cancel()

	check := time.NewTicker(e.Timing.Discover / 10)
	defer check.Stop()
	orphansAdded := false
	for {
		if sinks, _ := e.state(); len(sinks) > 0 && !orphansAdded {
			orphansAdded = e.addOrphans(ctx) == nil // If the group cannot be read, it cannot be joined either.
		}
		sinks, owned := e.state()
		member.subscribe(sinks)
		member.reportFailure()
		for sink, stop := range running {
			if !slices.Contains(owned, sink) {
				stop()
				delete(running, sink)
			}
		}
		for _, sink := range owned {
			if running[sink] == nil {
				running[sink] = e.start(ctx, sink, member)
			}
		}
		e.publishAll()
		select {
		case <-e.changed:
		case <-check.C:
		case <-ctx.Done():
			return
		}
	}
}

// start runs the job of a sink in a goroutine, and returns the function that ends it.
func (e *Exporter) start(ctx context.Context, sink string, member *member) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	j := e.newJob(sink, member.commit)
	var running guard.Group
	running.Go(func() { _ = j.run(ctx) }) // It ends only with ctx.
	return func() {
		cancel()
		running.Wait()
		j.release()
	}
}

// Finish exports all sinks to their present ends, whichever worker owns them. It is for --until-end, and must be called
// after Run has returned. Nobody watches such a run, so a failure that lasts ends it with an error.
func (e *Exporter) Finish(ctx context.Context) error {
	if err := e.addOrphans(ctx); err != nil {
		return stream.Stopf("the results are in Kafka, but cannot be exported: %v", err)
	}
	sinks, _ := e.state()
	// All jobs run at once, as in Run, so that they do not wait for their leases one after the other.
	errs := make([]error, len(sinks))
	var running guard.Group
	for i, sink := range sinks {
		running.Go(func() { errs[i] = e.finish(ctx, sink) })
	}
	running.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	e.publishAll()
	if err := errors.Join(errs...); err != nil {
		return stream.Stopf("the results are in Kafka, but not all of them are in their table. %v", err)
	}
	return nil
}

// finish exports one sink to its present end. A single takeover is no error, since renaming the group causes one.
func (e *Exporter) finish(ctx context.Context, sink string) error {
	j := e.newJob(sink, e.commitWithoutMember)
	j.untilEnd = true
	err := j.run(ctx)
	switch {
	case err != nil:
		return err
	case j.takeover.IsBack:
		return errors.New(j.takenOver().Text())
	case !j.missing.IsZero():
		return errors.New(j.gap().Text())
	}
	return nil
}
