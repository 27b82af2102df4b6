package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file replaces the plans of a Run while it runs. A changed pipeline ends, and starts again as it
// would in a new process, so a reload needs no rules of delivery of its own.

// Reload asks a Run to continue with other plans. Pipelines are matched by their ids. Unchanged ones
// are not interrupted. If one that is changed or added could not start, nothing changes: the rest of
// the reload may depend on it, as the removal of its former name does.
type Reload struct {
	Plans   []*planner.Plan
	Writers []*planner.Plan // as in Config
	Done    func(error)     // is told why the reload is rejected, or nil when it is applied
}

// fleet is the pipelines of a Run that can be reloaded. One goroutine uses it.
type fleet struct {
	cfg     Config
	stopped *stoppages
	members map[string]*running // by id
	ended   chan struct{}       // a member has ended since it was last read
}

// running is one version of a pipeline.
type running struct {
	plan    *planner.Plan
	cancel  context.CancelFunc
	retired atomic.Bool   // a reload ends it, so its last error does not stop the pipeline
	done    chan struct{} // closed at its end
	report  Report
	err     error
}

func (m *running) hasEnded() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}

// runFleet runs the plans side by side, and applies reloads, until all have ended.
func runFleet(ctx context.Context, cfg Config, plans []*planner.Plan) (reports []Report, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg.reloaded = &atomic.Pointer[[]*planner.Plan]{}
	f := &fleet{cfg, &stoppages{cfg: cfg, end: cancel, why: map[string]string{}}, map[string]*running{}, make(chan struct{}, 1)}
	for _, plan := range plans {
		f.start(ctx, plan)
	}
	for reloads := cfg.Reloads; f.isAtWork(); {
		select {
		case <-f.ended:
		case r, open := <-reloads:
			if !open {
				reloads = nil
				continue
			}
			r.Done(f.reload(ctx, r))
		}
	}
	var errs []error
	for _, id := range f.cfg.pipelines {
		m := f.members[id]
		reports, errs = append(reports, m.report), append(errs, named(m.plan, m.err))
	}
	return reports, errors.Join(errs...)
}

func (f *fleet) isAtWork() bool {
	for _, m := range f.members {
		if !m.hasEnded() {
			return true
		}
	}
	return false
}

func (f *fleet) start(ctx context.Context, plan *planner.Plan) {
	ctx, cancel := context.WithCancel(ctx)
	m, cfg := &running{plan: plan, cancel: cancel, done: make(chan struct{})}, f.cfg
	f.members[plan.Spec.Identity()] = m
	stops := func(err error) {
		if !m.retired.Load() {
			f.stopped.note(plan.Spec.Name, err)
		}
	}
	go func() {
		defer cancel()
		m.report, m.err = runPlan(ctx, cfg, plan, stops)
		stops(m.err)
		close(m.done)
		select {
		case f.ended <- struct{}{}:
		default:
		}
	}()
}

func (f *fleet) reload(ctx context.Context, r Reload) error {
	c, err := f.compare(r)
	if err == nil {
		err = f.check(ctx, c)
	}
	if err != nil {
		return err
	}
	f.retire(c.ending)
	// Checks tell a plan from the other writers by its address, so a changed one has to end first.
	f.cfg.Writers, f.cfg.pipelines, f.cfg.Loaded = c.writers, c.ids, time.Now()
	f.cfg.reloaded.Store(&c.writers)
	f.stopped.follow(c.ids, c.ending)
	f.cfg.Monitor.follow(r.Plans, c.ending)
	for _, plan := range c.starting {
		f.start(ctx, plan)
	}
	f.cfg.Log.Info("the specs are reloaded", c.attrs(len(r.Plans))...)
	return nil
}

// retire ends the members that run the plans, and waits until they have left their groups.
func (f *fleet) retire(plans []*planner.Plan) {
	for _, plan := range plans {
		m := f.members[plan.Spec.Identity()]
		m.retired.Store(true)
		m.cancel()
	}
	for _, plan := range plans {
		<-f.members[plan.Spec.Identity()].done
		delete(f.members, plan.Spec.Identity())
	}
}

// writers returns all plans that are loaded by now. A pipeline that a reload has not interrupted must
// not take the sinks of added ones for sources.
func (cfg Config) writers() []*planner.Plan {
	if cfg.reloaded == nil || cfg.reloaded.Load() == nil {
		return cfg.Writers
	}
	return *cfg.reloaded.Load()
}

// follow notes which pipelines a reload runs, and which plans it has ended.
func (s *stoppages) follow(ids []string, ended []*planner.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cfg.pipelines = ids
	maps.DeleteFunc(s.why, func(name, _ string) bool {
		return slices.ContainsFunc(ended, func(p *planner.Plan) bool { return p.Spec.Name == name })
	})
}
