package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/aggrun/aggrun/pipeline/internal/broker/reset"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file is the way from aggrun reset to pipeline/internal/broker/reset.

type (
	// ResetList is what a reset would delete, and what it would keep. It is for aggrun's own commands, and may change.
	ResetList = reset.List
	// ResetItem is a group, a topic or a subject in a ResetList.
	ResetItem = reset.Item
)

// Reset finds what belongs to the plans on the cluster, and calls use with it. Nothing is deleted
// unless use calls the list's Delete. Of cfg, it takes Group, Writers, Log and the connections.
func Reset(ctx context.Context, cfg Config, plans []*planner.Plan, use func(*ResetList) error) error {
	if cfg.Writers == nil {
		cfg.Writers = plans
	}
	in, err := Inspect(ctx, cfg, nil) // a reset works without the registries of sources
	if err != nil {
		return err
	}
	defer in.Close()
	r := reset.Request{Plans: plans, All: in.cfg.Writers, Prefix: cfg.Group, Cluster: in.Cluster(), Admin: kadm.NewClient(in.cfg.common.client), Log: in.cfg.Log}
	r.Schemas = in.Schemas
	for _, plan := range plans {
		if r.Registry == nil {
			if r.Registry, err = in.cfg.registry(plan.Spec.Sink.NeedsRegistry(), spec.SinkRegistry); err != nil {
				return named(plan, err)
			}
		}
	}
	list, err := reset.Find(ctx, r)
	if err != nil {
		return in.cfg.explain(err)
	}
	return use(list)
}
