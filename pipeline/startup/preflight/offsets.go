package preflight

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file checks that shards can continue from the group's commits.

// checkShards refuses the topics of each sink that cannot continue from the group's commits.
func (c *check) checkShards(ctx context.Context, all Topics) error {
	if len(all.Usable()) == 0 {
		return nil
	}
	if _, err := c.commits(ctx); err != nil {
		return err
	}
	checkFormats(ctx, c, all.Usable())
	checkTimeUnits(ctx, c, all.Usable())
	c.warnOfShifts(ctx, all.Usable())
	c.checkMovedKeys(all.Usable())
	c.settle()
	for _, shared := range all.BySink() {
		c.holdSiblings(shared)
	}
	if all = all.Usable(); c.Backfill {
		return nil
	}
	l := c.cluster.Logs(ctx, cluster.NewClock())
	if err := c.plan.CheckTakeover(all.partitions(), c.commitsOf(all), c.report.Origin, l.Decoding(c.schemas.Trial)); err != nil {
		return c.refuse(finding.TakeoverRefused, "", c.withStakes(err, all, l))
	}
	positions, err := c.checkPositions(all, l)
	if err != nil {
		c.checkEachSink(all, l)
		positions, _ = c.checkPositions(all.Usable(), l) // After another error, the records are left to the worker.
	}
	c.checkUnreadable(ctx, all.Usable(), positions)
	c.forSizes(all, func(usable Topics) { c.warnOfReplay(ctx, usable, l) })
	return c.checkReturning(ctx, all.Usable())
}

// checkReturning marks the topics that only a start can add to a running pipeline: those
// that it has excluded, and those without commits whose sinks have records already. The group's offsets of
// such a topic may be gone by then, and only a start compares them with the sink.
func (c *check) checkReturning(ctx context.Context, all Topics) error {
	if c.Running == nil {
		return nil
	}
	holdBusy(ctx, c, all)
	for _, a := range all {
		a.NeedsStart = c.Running.Excluded.Has(a.Name)
	}
	if c.UntilEnd || c.plan.Spec.Shard == spec.ShardPartition {
		return nil
	}
	written := map[string]bool{}
	for _, name := range c.Running.Topics {
		written[c.plan.Sink(name)] = true
	}
	sinks := c.existing(c.uncommitted(all.partitions(), c.report.Commits))
	bounds, err := c.cluster.Bounds(ctx, slices.DeleteFunc(sinks, func(sink string) bool { return written[sink] }))
	filled := map[string]bool{}
	for id, b := range bounds {
		filled[id.Topic] = filled[id.Topic] || b.End.High > 0
	}
	for _, a := range all {
		a.NeedsStart = a.NeedsStart || filled[a.Sink]
	}
	return err
}

// checkEachSink finds the sinks for whose topics checkPositions fails.
func (c *check) checkEachSink(all Topics, l cluster.Logs) {
	cluster.Each(all.BySink(), func(shared Topics) {
		if _, err := c.checkPositions(shared, l); err != nil {
			shared[0].Err = &located{withCode(finding.OffsetsUnusable, "", err)}
			shared.Hold()
		}
	})
}

// checkPositions returns where the group has left some topics, or why they cannot be read from there.
func (c *check) checkPositions(all Topics, l cluster.Logs) ([]checkpoint.Position, error) {
	commits := c.commitsOf(all)
	return c.plan.Locate(slices.SortedFunc(maps.Keys(commits), stream.Partition.Compare), commits, c.report.Origin, l)
}

// commitsOf returns the commits of some topics, each with the topic that has the name today.
func (c *check) commitsOf(all Topics) cluster.Commits {
	some := cluster.Commits{}
	for _, a := range all {
		for _, id := range a.Partitions {
			if commit := c.report.Commits[id]; c.report.Commits.Has(id) {
				commit.Topic = checkpoint.MarkOf(a.ID)
				some[id] = commit
			}
		}
	}
	return some
}
