package kafka

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file checks plans against a cluster without running them.

// Inspector runs the checks that a pipeline goes through when it starts, without joining a consumer group or writing
// anything. It needs only the permissions that [PlanACLs] lists. Create one with [Inspect].
//
// Its methods return internal types, which are meant for aggrun's own commands and may change.
type Inspector struct {
	inner supervisor.Inspector
}

// Inspect connects to the brokers and to the schema registries that the plans need. It returns an error if one of them
// does not answer within 10 seconds. The caller must close the Inspector.
func Inspect(ctx context.Context, cfg Config, plans []*planner.Plan) (in *Inspector, err error) {
	inner, err := supervisor.Inspect(ctx, cfg.supervised(), plans)
	if err != nil {
		return nil, err
	}
	return &Inspector{*inner}, nil
}

// Close closes the Inspector's connections to the brokers.
func (in *Inspector) Close() { in.inner.Close() }

// Cluster returns the client with which the Inspector reads topics, offsets and settings. It is valid until Close is
// called.
func (in *Inspector) Cluster() *cluster.Client { return in.inner.Cluster() }

// Schemas returns a reader for the schema registries of a plan. It returns an error if the plan needs a registry that
// Config.Registries does not have.
func (in *Inspector) Schemas(plan *planner.Plan) (*cluster.Schemas, error) {
	return in.inner.Schemas(plan)
}

// Check runs the startup checks and returns one report for each plan, in the order of plans. sample is roughly how many
// of the last records of each source topic are examined; at least one is. Use ctx to limit the time.
//
// Problems that the checks find are in the reports. The error joins those of the plans that could not be checked.
func (in *Inspector) Check(ctx context.Context, plans []*planner.Plan, sample int) ([]preflight.Report, error) {
	return in.inner.Check(ctx, plans, sample)
}

// Sources returns the sorted names of the topics that a worker would read for a plan. It does not contact a schema
// registry, so it recognizes topics that hold results only by their last records.
func (in *Inspector) Sources(ctx context.Context, plan *planner.Plan) ([]string, error) {
	return in.inner.Sources(ctx, plan)
}
