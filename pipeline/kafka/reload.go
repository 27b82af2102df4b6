package kafka

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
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

func (f *fleet) reload(ctx context.Context, r Reload) error {
	f.cfg.KeepOpen = false   // it was given for the specs of the start, and must not mix windows after later changes
	f.cfg.CompleteFrom = nil // the user has said nothing about the topics of pipelines that come later
	c, err := f.admit(ctx, r)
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
		f.members[plan.Spec.Identity()] = f.start(ctx, newRunning(plan), nil)
	}
	f.order = nil
	for _, id := range c.ids {
		f.order = append(f.order, f.members[id])
	}
	f.cfg.Log.Info("the specs are reloaded", c.attrs(len(r.Plans))...)
	return nil
}

// admit returns what a reload would change, or why it is rejected.
func (f *fleet) admit(ctx context.Context, r Reload) (c changes, err error) {
	defer guard.Recover(f.cfg.Log, &err)
	if c, err = f.compare(r); err != nil {
		return c, err
	}
	return c, f.check(ctx, c)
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
