package preflight

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the source topics that were recreated or mirrored at some time in the past. The commits no longer
// show that, but it matters to a backfill and to a new rollup, which go back to records that the pipeline is done with.

// FindRecreated returns the source topics whose logs begin at offset 0, and yet later than the results in their sinks.
// The value is the event time at which the logs begin, in nanoseconds. sizes has a plan for each window size of one
// pipeline, since the sink of days can show what that of months cannot. bounds has all partitions of the sources.
func FindRecreated(
	ctx context.Context, c Cluster, sizes []*planner.Plan, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log,
) (map[string]int64, error) {
	topics := cluster.TopicsOf(slices.Collect(maps.Keys(bounds)))
	firstResults := map[string]checkpoint.ResultWindow{}
	for _, size := range sizes {
		sinks, err := existingSinks(ctx, c, size, topics)
		if err != nil {
			return nil, err
		}
		firstEnds, err := c.FirstWindows(ctx, size, sinks, showsWhereLogsBegan)
		if err != nil {
			return nil, err
		}
		for _, topic := range topics {
			if end, hasResults := firstEnds[size.Sink(topic)]; hasResults {
				noteFirstResult(firstResults, topic, size, end)
			}
		}
	}
	return planner.Open(sizes[0]).FindRecreated(firstResults, bounds, log)
}

// showsWhereLogsBegan reports whether a result proves that the source once began no later than its window. An empty
// result does not. Nor does that of a backfill, whose records may have been imported behind newer ones.
func showsWhereLogsBegan(r *kgo.Record) bool {
	return records.BackfillMark(r) == nil && cluster.CountOf(r) > 0
}

// existingSinks returns the sinks of some source topics in one window size, without those that are not created yet.
func existingSinks(ctx context.Context, c Cluster, size *planner.Plan, topics []string) ([]string, error) {
	var sinks []string
	for _, topic := range topics {
		sinks = append(sinks, size.Sink(topic))
	}
	slices.Sort(sinks)
	sinks = slices.Compact(sinks)
	missing, errs := c.Missing(ctx, sinks)
	for _, err := range errs {
		return nil, err
	}
	return slices.DeleteFunc(sinks, func(sink string) bool { return missing[sink] != nil }), nil
}

// noteFirstResult makes the window that ends at end the first result of a source topic, unless another window size has
// an earlier one.
func noteFirstResult(firstResults map[string]checkpoint.ResultWindow, topic string, size *planner.Plan, end int64) {
	if known, ok := firstResults[topic]; !ok || end < known.End {
		firstResults[topic] = checkpoint.ResultWindow{Start: planner.Open(size).EarliestOpenStart(end - 1), End: end}
	}
}

// noteRecreatedEarlier tells a new rollup which topics lack their first records although they begin at offset 0.
func (c *check) noteRecreatedEarlier(ctx context.Context, usable Topics) error {
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	bounds, err := logs.Bounds(usable.partitions())
	if err != nil {
		return err
	}
	c.report.Origin.RecreatedEarlier, err = FindRecreated(ctx, c.cluster, planner.Open(c.plan).Alone(), bounds, logs)
	return err
}
