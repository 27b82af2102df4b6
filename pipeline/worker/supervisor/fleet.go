package supervisor

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file runs the pipelines of a process side by side.

// fleet holds the pipelines of one call of Run. Only the goroutine that called Run uses it.
type fleet struct {
	cfg     Config
	stopped *stoppages
	members map[string]*running // by pipeline id
	order   []*running          // the same members, in the order of their plans
	ended   chan struct{}       // signals that at least one member has ended
}

// running is one version of a pipeline, which runs in a goroutine of its own.
type running struct {
	plan    *planner.Plan
	cancel  context.CancelFunc
	retired atomic.Bool   // a reload is ending this version, so its last error does not count as a stop
	done    chan struct{} // closed when the goroutine has ended; report and err are valid after that
	report  Report
	err     error
	// shortfall takes the place of err if the pipeline has finished, but has left late records out.
	shortfall error
}

func newRunning(plan *planner.Plan) *running {
	return &running{plan: plan, done: make(chan struct{}), report: Report{Pipeline: plan.Spec.Name}}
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
func runFleet(ctx context.Context, cfg Config, plans []*planner.Plan) ([]Report, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg.reloaded = &atomic.Pointer[[]*planner.Plan]{}
	f := &fleet{cfg: cfg, stopped: &stoppages{cfg: cfg, end: cancel, why: map[string]string{}}, members: map[string]*running{}, ended: make(chan struct{}, 1)}
	for _, plan := range plans {
		f.order = append(f.order, newRunning(plan))
	}
	var order runOrder
	if cfg.UntilEnd {
		order = f.order
	}
	for _, m := range f.order {
		f.members[m.plan.Spec.Identity()] = f.start(ctx, m, order)
	}
	f.serve(ctx)
	reports, errs := make([]Report, len(f.order)), make([]error, len(f.order))
	for i, m := range f.order {
		reports[i], errs[i] = m.report, Named(m.plan, cmp.Or(m.err, m.shortfall))
	}
	return reports, errors.Join(errs...)
}

// serve applies reloads until all members have ended.
func (f *fleet) serve(ctx context.Context) {
	reloads := f.cfg.Reloads
	if f.cfg.UntilEnd {
		reloads = nil
	}
	for f.isAtWork() {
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
}

func (f *fleet) isAtWork() bool {
	for _, m := range f.order {
		if !m.hasEnded() {
			return true
		}
	}
	return false
}

// start runs m in a new goroutine and returns m. If order is not nil, m first waits for the pipelines in it whose
// results it reads.
func (f *fleet) start(ctx context.Context, m *running, order runOrder) *running {
	ctx, m.cancel = context.WithCancel(ctx)
	cfg := f.cfg
	stops := func(err error) {
		if !m.retired.Load() {
			f.stopped.note(m.plan.Spec.Name, err)
		}
	}
	go func() {
		defer m.cancel()
		if order != nil {
			m.err = order.await(ctx, m)
			cfg.common.cluster.Forget() // earlier stages may have created topics in the meantime
			cfg.awaitLastResults(ctx, m.plan)
		}
		if m.err == nil {
			m.report, m.err = runWithinMemory(ctx, cfg, m.plan, stops)
		}
		if errors.As(m.err, new(shortfall)) {
			m.shortfall = m.err
			m.err = nil
		}
		stops(m.err)
		close(m.done)
		select {
		case f.ended <- struct{}{}:
		default:
		}
	}()
	return m
}
