package supervisor

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file replaces the plans of a Run while it runs. A changed pipeline is shut down and then started as it would be
// in a new process, so a reload needs no delivery guarantees of its own.

// Reload asks a [Run] to continue with other plans. Send it on Config.Reloads.
//
// Pipelines are matched by their ids. Added ones start, removed ones shut down, and changed ones restart. Unchanged
// pipelines are not interrupted, but are started again if they had ended with an error.
//
// Added and changed pipelines are checked first, while the old ones keep running. If one of them could not start, the
// entire reload is rejected, because its other parts may depend on that pipeline. For example, if a pipeline gets a new
// id, the old one must not be removed unless the new one can run.
type Reload struct {
	// Plans lists all plans that are to run afterwards, including unchanged ones. It must not be empty.
	Plans []*planner.Plan
	// Writers replaces Config.Writers. If it is nil, Plans is used.
	Writers []*planner.Plan
	// Done is called with nil once the reload is applied, or with the reason why it was rejected. It must not be nil,
	// and should return promptly, because it runs on the goroutine that called Run.
	Done func(error)
}

func (f *fleet) reload(ctx context.Context, r Reload) error {
	f.cfg.KeepOpen = false   // it was given for the specs of the start, and must not mix windows after later changes
	f.cfg.CompleteFrom = nil // the user has said nothing about the topics of pipelines that come later
	answers := &inquiry.Answers{}
	checking := inquiry.With(ctx, answers)
	c, err := f.admit(checking, r)
	inquiry.End(checking)
	if err != nil {
		return err
	}
	f.retire(c.ending)
	// Checks tell a plan from the other writers by its address, so a changed one has to end first.
	f.cfg.Writers, f.cfg.pipelines, f.cfg.Loaded = c.writers, c.ids, time.Now()
	f.cfg.reloaded.Store(&c.writers)
	f.stopped.follow(c.ids, c.ending)
	f.cfg.Monitor.Follow(r.Plans, c.ending)
	for _, plan := range c.starting {
		f.cfg.checked = &atomic.Pointer[inquiry.Answers]{} // Each pipeline gets a copy of f.cfg.
		f.cfg.checked.Store(answers)
		f.members[plan.Spec.Identity()] = f.start(ctx, newRunning(plan), nil)
	}
	f.order = nil
	for _, id := range c.ids {
		f.order = append(f.order, f.members[id])
	}
	c.logTables(f.cfg.Log)
	f.cfg.Log.Info("Reloaded the specs.", c.attrs(len(r.Plans))...)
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

// writers returns the plans that are loaded now, taking reloads into account. A pipeline that a reload did not
// interrupt needs them, so that it does not mistake the sinks of added pipelines for its own sources.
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
