package supervisor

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
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file checks plans against a cluster without running them.

// Inspector runs the checks of a start, without joining a consumer group or writing anything. A copy
// with another Config shares the connections.
type Inspector struct {
	Config Config // with its defaults
}

const (
	reachLimit   = 10 * time.Second // how long brokers and registries have for their first answer
	checksAtOnce = 16               // how many pipelines are checked concurrently
)

// Inspect connects to the brokers and to the registries that the plans need. The caller must close the Inspector.
func Inspect(ctx context.Context, cfg Config, plans []*planner.Plan) (in *Inspector, err error) {
	cfg = cfg.withDefaults(plans)
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	in = &Inspector{cfg}
	if err := in.Reach(ctx, plans); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

// Close closes the Inspector's connections to the brokers.
func (in *Inspector) Close() { in.Config.common.close() }

// Cluster returns the client that reads topics, offsets and settings.
func (in *Inspector) Cluster() *cluster.Client { return in.Config.common.cluster }

// Admin returns a client that can also change the cluster, for a reset.
func (in *Inspector) Admin() *kadm.Client { return kadm.NewClient(in.Config.common.client) }

// Schemas returns a reader for the schema registries of a plan.
func (in *Inspector) Schemas(plan *planner.Plan) (*cluster.Schemas, error) {
	r, err := in.Config.registries(plan)
	if err != nil {
		return nil, err
	}
	return r.schemas(plan), nil
}

// Reach waits for a first answer from the brokers, the registries of the plans, and those that have been used before.
func (in *Inspector) Reach(ctx context.Context, plans []*planner.Plan) error {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	for _, plan := range plans {
		_, _ = in.Config.registries(plan) // Check reports those that are not given
	}
	names := slices.Sorted(maps.Keys(in.Config.common.registries))
	errs := make([]error, 1+len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() { errs[1+i] = in.Config.common.registries[name].Reach(ctx) })
	}
	if errs[0] = in.Config.ping(ctx); errs[0] != nil && !errors.As(errs[0], new(*connect.Refusal)) {
		errs[0] = fmt.Errorf("cannot reach any broker at %s: %w", strings.Join(in.Config.Brokers, ","), errs[0])
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Check returns a report for each plan, after examining about sample records of each source topic.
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
			errs[i] = Named(plan, in.Config.Explain(errs[i]))
			inquiry.Progress(ctx)
		})
	}
	wg.Wait()
	return reports, errors.Join(errs...)
}

func (in *Inspector) check(ctx context.Context, plan *planner.Plan, from *snapshot) (_ preflight.Report, err error) {
	defer guard.Recover(in.Config.logOf(plan), &err)
	schemas, err := in.Schemas(plan)
	if err != nil {
		return preflight.Report{Refusal: err, Findings: []finding.Finding{finding.New(finding.RegistryMissing, "%v", err).At(plan.Spec, "")}}, nil
	}
	known := in.Config.known(plan)
	stored := &statetopic.Topic{Config: statetopic.Config{Name: planner.StateTopic(known.Group), Cluster: in.Cluster(), Clock: cluster.NewClock()}}
	known.Sample, known.State = from.sample, stored.Loader(ctx)
	return preflight.Check(ctx, plan, from, schemas, known)
}

// Sources returns the topics that a worker would read for a plan, without asking a registry.
func (in *Inspector) Sources(ctx context.Context, plan *planner.Plan) ([]string, error) {
	none := registries{source: make([]*registry.Client, len(plan.Spec.Sources))}
	topics, err := preflight.Sources(ctx, plan, in.Cluster(), none.schemas(plan), in.Config.known(plan))
	return topics.Names(), err
}

// snapshot is a view of the cluster that the checks of several plans share. It lists the topics once, and reads the
// last records of all source topics with one client.
type snapshot struct {
	*cluster.Client
	sample int64
	topics kadm.TopicDetails
	tails  map[string]*cluster.Tail // the last records of each topic that the plans match
}

func (in *Inspector) snapshot(ctx context.Context, plans []*planner.Plan, sample int64) (*snapshot, error) {
	topics, err := in.Cluster().List(ctx, 0)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	sources := slices.DeleteFunc(topics.Names(), func(name string) bool {
		return !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Matches(name, in.Config.Writers) })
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
