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

// Report is what this process has committed for one pipeline. It has the fields of kafka.Report.
type Report struct {
	Pipeline string
	Counts   map[stream.Partition]engine.Counts
	Results  int64
	Last     time.Time
}

// Run implements kafka.Run. It takes the caller's own type of reload, because a goroutine that converted them would
// accept a reload before the fleet is ready for it, and might never answer. reloads may be nil.
func Run[R ~Reload](ctx context.Context, cfg Config, plans []*planner.Plan, reloads <-chan R) ([]Report, error) {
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
	if limits := cfg.currentLimits(); limits != (memory.Limits{}) {
		cfg.watchdog = memory.NewWatchdog(limits)
		ticking.Go(func() { cfg.watchdog.Run(ctx, cfg.currentLimits) })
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
	return runFleet(ctx, cfg, plans, reloads)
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
