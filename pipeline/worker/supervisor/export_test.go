package supervisor

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file gives the external tests what the package does not export. Most tests are external because
// their fixture, verify/program, depends on this package.

const MostCreated = mostCreated

var (
	IsOutOfMemory     = isOutOfMemory
	WithDefaultTiming = withDefaultTiming
)

// Steps is a run whose steps a test calls one by one.
type Steps struct {
	*member.Pipeline
	run *run
}

// NewSteps connects to the cluster, without applying the defaults of cfg. The caller must close the result.
func NewSteps(cfg Config, plan *planner.Plan) (_ *Steps, err error) {
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	r, err := newRun(cfg, plan)
	if err != nil {
		cfg.common.close()
		return nil, err
	}
	return &Steps{r.work, r}, nil
}

func (s *Steps) Close() {
	s.run.close()
	s.run.cfg.common.close()
}

func (s *Steps) Prepare(ctx context.Context) error     { return s.run.preparer.prepare(ctx) }
func (s *Steps) Memberships(ctx context.Context) error { return s.run.memberships(ctx) }
func (s *Steps) Excluded() preflight.Topics            { return s.run.preparer.excluded }
func (s *Steps) SinkRegistry() *registry.Client        { return s.run.preparer.registries.sink }
func (s *Steps) Watched() *monitor.Watch               { return s.run.watch }
func (s *Steps) Report() Report                        { return s.run.report() }

func (s *Steps) CreateSinks(ctx context.Context, names []string) map[string]error {
	return s.run.preparer.creator.createSinks(ctx, &preflight.Report{Create: names})
}

// AttemptsWith runs the attempts with another function in place of each membership.
func (s *Steps) AttemptsWith(ctx context.Context, membership func(context.Context) (done bool, err error)) error {
	s.run.membership = membership
	return s.run.attempts(ctx, func(error) {})
}

// ReportOutage looks once for brokers that are down, on behalf of the pipelines of the run's monitor.
func (s *Steps) ReportOutage(ctx context.Context) { newBrokerWatcher(s.run.cfg).reportOutage(ctx) }
