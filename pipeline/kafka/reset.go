package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/aggrun/aggrun/pipeline/internal/command/reset"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file gives "aggrun reset" access to pipeline/internal/command/reset, which the command cannot import itself.

type (
	// ResetList lists the Items that a reset would delete or keep. Its method Doomed returns those that would be
	// deleted, Warnings, Notes and Cleanups say what a user should know before confirming, and Delete deletes them. It
	// is meant for aggrun's own commands, and may change.
	ResetList = reset.List
	// ResetItem is a consumer group, a set of committed offsets, a topic or a schema subject in a [ResetList], with its
	// Kind and Name. Kept says why the item is not deleted, and is empty if it is.
	ResetItem = reset.Item
)

// Reset finds the consumer groups, topics and schema subjects that belong to the plans, as "aggrun reset" does. It
// calls use with the list, and returns the error of that call. Nothing is deleted unless use calls the list's Delete
// method, which works only until use returns.
//
// The relevant fields of cfg are the connections, Group, Writers and Log.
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
