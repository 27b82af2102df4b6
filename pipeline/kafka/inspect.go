package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file checks plans against a cluster without running them.

// Inspector runs the checks of a start, and writes nothing. It needs only the permissions of PlanACLs.
// What its methods return is for aggrun's own commands, and may change.
type Inspector struct {
	cfg Config
}

const (
	reachLimit   = 10 * time.Second // until brokers and registries have to answer
	checksAtOnce = 16               // pipelines
)

// Inspect connects to the brokers, and to the registries that the plans need. It fails within
// reachLimit if one of them does not answer.
func Inspect(ctx context.Context, cfg Config, plans []*planner.Plan) (in *Inspector, err error) {
	cfg = cfg.withDefaults(plans)
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	in = &Inspector{cfg}
	if err := in.reach(ctx, plans); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

// Close closes the connections.
func (in *Inspector) Close() { in.cfg.common.close() }

// Cluster reads the cluster.
func (in *Inspector) Cluster() *cluster.Client { return in.cfg.common.cluster }

// Schemas reads the registries of a plan. It fails if one of them is not given.
func (in *Inspector) Schemas(plan *planner.Plan) (*cluster.Schemas, error) {
	r, err := in.cfg.registries(plan)
	if err != nil {
		return nil, err
	}
	return r.schemas(plan), nil
}

func (in *Inspector) reach(ctx context.Context, plans []*planner.Plan) error {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	for _, plan := range plans {
		_, _ = in.cfg.registries(plan) // Check reports those that are not given
	}
	names := slices.Sorted(maps.Keys(in.cfg.common.registries))
	errs := make([]error, 1+len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() { errs[1+i] = in.cfg.common.registries[name].Reach(ctx) })
	}
	if errs[0] = in.cfg.ping(ctx); errs[0] != nil && !errors.As(errs[0], new(*connect.Refusal)) {
		errs[0] = fmt.Errorf("no broker answers at %s: %w", strings.Join(in.cfg.Brokers, ","), errs[0])
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Check returns the report of each plan, with about sample of the last records of each topic. It takes
// no longer than ctx lasts. The error holds that of each plan that cannot be checked.
func (in *Inspector) Check(ctx context.Context, plans []*planner.Plan, sample int) ([]preflight.Report, error) {
	reports, errs := make([]preflight.Report, len(plans)), make([]error, len(plans))
	if err := in.Cluster().CheckVersions(ctx); err != nil {
		return reports, err
	}
	from, err := in.snapshot(ctx, plans, int64(max(sample, 1)))
	if err != nil {
		return reports, err
	}
	var wg sync.WaitGroup
	slots := make(chan struct{}, checksAtOnce)
	for i, plan := range plans {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			reports[i], errs[i] = in.check(ctx, plan, from)
			errs[i] = named(plan, in.cfg.explain(errs[i]))
		})
	}
	wg.Wait()
	return reports, errors.Join(errs...)
}

func (in *Inspector) check(ctx context.Context, plan *planner.Plan, from *snapshot) (_ preflight.Report, err error) {
	defer guard.Recover(in.cfg.logOf(plan), &err)
	schemas, err := in.Schemas(plan)
	if err != nil {
		return preflight.Report{Refusal: err, Findings: []finding.Finding{finding.New(finding.RegistryMissing, "%v", err).At(plan.Spec, "")}}, nil
	}
	known := in.cfg.known(plan)
	stored := &statetopic.Topic{Config: statetopic.Config{Name: planner.StateTopic(known.Group), Cluster: in.Cluster(), Clock: cluster.NewClock()}}
	known.Sample, known.State = from.sample, stored.Loader(ctx)
	return preflight.Check(ctx, plan, from, schemas, known)
}

// Sources returns the topics that a worker would take for the sources of a plan, sorted. It asks no
// registry, so only their last records tell which of them hold results.
func (in *Inspector) Sources(ctx context.Context, plan *planner.Plan) ([]string, error) {
	none := registries{source: make([]*registry.Client, len(plan.Spec.Sources))}
	topics, err := preflight.Sources(ctx, plan, in.Cluster(), none.schemas(plan), in.cfg.known(plan))
	return topics.Names(), err
}

// snapshot is a cluster whose topics were listed once, and whose source topics were read by one client.
type snapshot struct {
	*cluster.Client
	sample int64
	topics kadm.TopicDetails
	tails  map[string]*cluster.Tail // of all topics that the plans match
}

func (in *Inspector) snapshot(ctx context.Context, plans []*planner.Plan, sample int64) (*snapshot, error) {
	topics, err := in.Cluster().List(ctx, 0)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	sources := slices.DeleteFunc(topics.Names(), func(name string) bool {
		return !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Matches(name, in.cfg.Writers) })
	})
	return &snapshot{in.Cluster(), sample, topics, in.Cluster().Tails(ctx, sources, sample)}, nil
}

// List implements preflight.Cluster.
func (s *snapshot) List(context.Context, time.Duration) (kadm.TopicDetails, error) {
	return s.topics, nil
}

// Tails implements preflight.Cluster.
func (s *snapshot) Tails(ctx context.Context, topics []string, n int64) map[string]*cluster.Tail {
	if n > s.sample {
		return s.Client.Tails(ctx, topics, n)
	}
	tails := s.Client.Tails(ctx, slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return s.tails[name] != nil }), n)
	for _, name := range topics {
		tails[name] = cmp.Or(s.tails[name], tails[name])
	}
	return tails
}
