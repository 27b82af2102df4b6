package preflight

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file estimates how many records a restart would read again. Only a checkpoint knows that, and
// checkPositions refuses one beyond max_replay. Timestamps can mislead, so the estimate only warns.

// warnOfReplay warns of shards that have more than max_replay records in the newest size + grace of
// time. It leaves out what this version of the pipeline has committed.
func (c *check) warnOfReplay(ctx context.Context, all Topics, l cluster.Logs) {
	if c.plan.Snapshots.Enabled {
		return
	}
	all = all.where(func(a *Topic) bool { return !hasCheckpoint(c, a) })
	again := estimateReplay(ctx, c, all, l)
	for _, shard := range slices.Sorted(maps.Keys(again)) {
		if n := again[shard]; n > c.plan.Spec.MaxReplay {
			most := c.plan.Spec.MaxReplay
			f := finding.New(finding.ReplayTooLong, "Judging by Kafka timestamps, a restart would have to read %s again to "+
				"rebuild the open windows of %s. That is more than max_replay (%s), so the restart may be refused. "+
				"Use %s, or raise max_replay.", words.Plural(n, "record"), shard, words.Number(most), smallerWindow(c.plan.Spec.Window))
			c.warn("max_replay", f.In("shard "+shard).With("shard", shard, "records", n, "max_replay", most))
		}
	}
}

func hasCheckpoint(c *check, a *Topic) bool {
	return slices.ContainsFunc(a.Partitions, func(id stream.Partition) bool {
		commit := c.plan.Commits(0, cluster.Commits{id: c.report.Commits[id]})[id]
		k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		return err == nil && k.Fingerprint == c.plan.Fingerprint
	})
}

// estimateReplay returns the records of the newest size + grace, by shard. It returns none after an
// error, since a start does not depend on an estimate.
func estimateReplay(ctx context.Context, c *check, all Topics, l cluster.Logs) map[string]int64 {
	bounds, err := l.Bounds(all.partitions())
	if err != nil {
		return nil
	}
	newest, err := l.Newest(beyondReplay(c, bounds))
	if err != nil {
		return nil
	}
	all = all.where(func(a *Topic) bool {
		return slices.ContainsFunc(a.Partitions, func(id stream.Partition) bool { _, ok := newest[id]; return ok })
	})
	c.readTails(ctx, all)
	span := stream.Plus(int64(c.plan.Spec.Window.Longest()), int64(c.plan.Spec.Window.LeastGrace()))
	since := map[stream.Partition]int64{}
	for _, a := range all {
		for _, rec := range a.Last() {
			// If the last records are long before the largest timestamp, that is of a wrong clock.
			id := stream.Partition{Topic: a.Name, ID: rec.Partition}
			if t, ok := newest[id]; ok && t != stream.None && !rec.Timestamp.Before(time.Unix(0, t-span)) {
				since[id] = t - span
			}
		}
	}
	from, _ := l.AtTimes(since)
	again := map[string]int64{}
	for id, first := range from {
		again[c.plan.Shard(id)] += max(0, bounds[id].End.High-first.Offset)
	}
	return again
}

// beyondReplay returns the partitions of the shards that have more than max_replay records at all.
func beyondReplay(c *check, bounds map[stream.Partition]checkpoint.Bounds) (ids []stream.Partition) {
	all := map[string]int64{}
	for id, b := range bounds {
		all[c.plan.Shard(id)] += b.End.High - b.Start
	}
	for id := range bounds {
		if all[c.plan.Shard(id)] > c.plan.Spec.MaxReplay {
			ids = append(ids, id)
		}
	}
	return ids
}
