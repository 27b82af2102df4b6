package supervisor

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file creates the state topic.

// createAnyStateTopic creates a state topic for snapshots that the pipeline can do without, or replaces one that was
// deleted while the pipeline ran. Such a topic is better than none, however short its retention is.
func (c *creator) createAnyStateTopic(ctx context.Context) error {
	_, _, err := c.createStateTopic(ctx)
	return err
}

// createNeededStateTopic creates a state topic on which the pipeline depends, and checks what it has got. The report may
// not have foreseen that, because some services do not validate a creation, or change its settings without an error.
func (c *creator) createNeededStateTopic(ctx context.Context, report *preflight.Report) error {
	requested, settings, err := c.createStateTopic(ctx)
	if err != nil || requested == nil {
		return err
	}
	warnings, err := preflight.JudgeNewStateTopic(report.State, requested, settings)
	foreseen := slices.ContainsFunc(report.Log, func(f finding.Finding) bool { return f.Code == finding.StateRetention })
	if !foreseen {
		preflight.Tell(c.work.Problems, warnings)
	}
	return err
}

// createStateTopic creates the state topic with the best settings that the cluster allows. It returns those that it has
// requested, which are nil if the topic was already there, and those that the topic then has.
func (c *creator) createStateTopic(ctx context.Context) (requested map[string]string, settings cluster.Settings, err error) {
	name := planner.StateTopic(c.work.Group)
	names := []string{name}
	missing, errs := c.work.Cluster.Missing(ctx, names)
	if len(missing) == 0 {
		return nil, settings, errs[name]
	}
	if !c.plan.Spec.Sink.Create {
		return nil, settings, fmt.Errorf("the state topic %s has to be created by hand, because sink.create is false: %w",
			name, missing[name])
	}
	for _, config := range preflight.StateConfigsToTry() {
		settings, err = c.createOwnTopic(ctx, name, c.plan.Spec.Sink.Replication, config)
		if cluster.RefusesSetting(err) {
			continue
		}
		if err == nil {
			c.work.Cluster.AwaitLeaders(ctx, names)
		}
		return config, settings, err
	}
	return nil, settings, preflight.StateTopicRefused(name, err)
}
