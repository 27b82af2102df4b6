package supervisor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file runs the pipelines of a process, together with what watches over all of them.

// Report summarizes what this process has committed for one pipeline during a [Run]. It does not include the work of
// other members of the consumer group.
type Report struct {
	// Pipeline is the name of the pipeline.
	Pipeline string
	// Counts has, for each source partition, how many records were aggregated, filtered, late and so on. If the
	// pipeline has rollups, these are the outcomes for the window size in window.
	Counts map[stream.Partition]engine.Counts
	// Results is the number of results that were committed to sink topics.
	Results int64
	// Last is the time at which the last commit was acknowledged, or zero if there was none.
	Last time.Time
}

// Run runs the plans concurrently. It blocks until ctx is done, until all pipelines have stopped or, if cfg.UntilEnd is
// set, until all have finished. Cancelling ctx is the normal way to shut down, and is not an error.
//
// A failure of one pipeline does not affect the others, unless cfg.OnStop is [OnStopExit]. The returned error joins the
// errors of all pipelines that failed.
//
// Run returns one report for each plan, in the order of plans, even if there is an error. After a [Reload], the reports
// are those of the reloaded plans.
func Run(ctx context.Context, cfg Config, plans []*planner.Plan) ([]Report, error) {
	cfg = cfg.withDefaults(plans)
	var err error
	if cfg.common, err = newShared(cfg); err != nil {
		return make([]Report, len(plans)), err
	}
	defer cfg.common.close()
	for _, plan := range plans {
		cfg.pipelines = append(cfg.pipelines, plan.Spec.Identity())
	}
	if cfg.Monitor == nil {
		cfg.Monitor = &monitor.Monitor{}
	}
	var ticking sync.WaitGroup
	defer ticking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var limit int64
	if cfg.MemoryLimit != nil {
		limit = cfg.MemoryLimit()
	}
	if limit > 0 {
		cfg.watchdog = memory.NewWatchdog(limit)
		ticking.Go(func() { cfg.watchdog.Run(ctx, cfg.MemoryLimit) })
	}
	ticking.Go(func() { cfg.Monitor.Tick(ctx, cfg.Log) })
	cfg.Monitor.Follow(plans, nil)                       // the monitor knows all pipelines before the first one begins
	if err := cfg.missingRegistries(plans); err != nil { // no plan can run, so the error is returned and not logged
		return reportsOf(plans), err
	}
	if err := cfg.awaitBrokers(ctx, plans); err != nil && ctx.Err() == nil {
		return make([]Report, len(plans)), err
	}
	ticking.Go(func() { newBrokerWatcher(cfg).run(ctx) })
	return runFleet(ctx, cfg, plans)
}

// reportsOf returns the reports of plans that have not run.
func reportsOf(plans []*planner.Plan) (all []Report) {
	for _, plan := range plans {
		all = append(all, Report{Pipeline: plan.Spec.Name})
	}
	return all
}

// Named adds the name of a pipeline to an error of that pipeline.
func Named(plan *planner.Plan, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("pipeline %s: %w", plan.Spec.Name, err)
}
