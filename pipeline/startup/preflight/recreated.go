package preflight

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the source topics that were recreated or mirrored at some time in the past. The commits no longer
// show that, but it matters to a backfill and to a new rollup, which go back to records that the pipeline is done with.

// Recreated is what the sinks of a pipeline show about its source topics.
type Recreated struct {
	// BeginTimes has the topics whose logs begin at offset 0, and yet later than the results in their sinks. The value
	// is the event time at which the logs begin, in nanoseconds.
	BeginTimes map[string]int64
	// unread has the sinks that could not be read, with the reason.
	unread map[string]unreadSink
}

// unreadSink is a sink that the user may not describe or read.
type unreadSink struct {
	windowSize time.Duration
	err        error
}

// RequireShorter returns an error if the sink of a window shorter than size could not be read. Only such a sink can
// show that the source has lost the beginning of its first window of that size.
func (r Recreated) RequireShorter(size time.Duration) error {
	for _, sink := range slices.Sorted(maps.Keys(r.unread)) {
		if unread := r.unread[sink]; unread.windowSize < size {
			return stream.Stopf("aggrun cannot tell whether the source was recreated, because it cannot read the sink %s (%v). "+
				"Allow Describe and Read on that topic, or use `--complete-from earliest` if the source has all its records",
				sink, unread.err)
		}
	}
	return nil
}

// Doubt returns a warning if some sinks could not be read, so that BeginTimes may lack topics.
func (r Recreated) Doubt() (warning finding.Finding, found bool) {
	if len(r.unread) == 0 {
		return finding.Finding{}, false
	}
	sinks := slices.Sorted(maps.Keys(r.unread))
	err := r.unread[sinks[0]].err
	f := finding.New(finding.WindowsPartial, "aggrun cannot tell whether the source was recreated, "+
		"because it cannot read %s (%v). If it was, the window in which its records begin is computed without the "+
		"records of the old topic. Allow Describe and Read on %s.",
		named("sink", sinks), err, words.Choose(len(sinks), "that sink", "these sinks"))
	return f.With("sinks", words.List(sinks, 3), "error", err.Error()), true
}

// FindRecreated compares the first records of the source topics with the first results in their sinks. sizes has a plan
// for each window size of one pipeline, since the sink of days can show what that of months cannot. bounds has all
// partitions of the sources.
func FindRecreated(
	ctx context.Context, c Cluster, sizes []*planner.Plan, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log,
) (Recreated, error) {
	firstResults, unread, err := firstResultsOf(ctx, c, sizes, topicsOfUntruncatedSinks(sizes[0], bounds))
	if err != nil {
		return Recreated{}, err
	}
	beginTimes, err := sizes[0].FindRecreated(firstResults, bounds, log)
	return Recreated{BeginTimes: beginTimes, unread: unread}, err
}

// firstResultsOf returns the earliest window in the sinks of each of some source topics, over some window sizes. unread
// has the sinks that the user may not read.
func firstResultsOf(
	ctx context.Context, c Cluster, sizes []*planner.Plan, topics []string,
) (firstResults map[string]checkpoint.ResultWindow, unread map[string]unreadSink, _ error) {
	firstResults = map[string]checkpoint.ResultWindow{}
	unread = map[string]unreadSink{}
	for _, size := range sizes {
		sinks, undescribed := existingSinks(ctx, c, size, topics)
		firstEnds, failed, err := c.FirstWindows(ctx, size, sinks, showsWhereLogsBegan)
		if err != nil {
			return nil, nil, err
		}
		for _, errs := range []map[string]error{undescribed, failed} {
			for sink, err := range errs {
				if !retry.Denied.Has(err) { // The brokers did not answer, so the caller tries again.
					return nil, nil, err
				}
				unread[sink] = unreadSink{size.Spec.Window.Size, err}
			}
		}
		for _, topic := range topics {
			if end, hasResults := firstEnds[size.Sink(topic)]; hasResults {
				noteFirstResult(firstResults, topic, size, end)
			}
		}
	}
	return firstResults, unread, nil
}

// FindYoung returns those of some topics whose own logs begin at offset 0, and after the first result in their sink. Each
// has the event time at which it begins. Such a topic is new, was quiet, or was recreated while others went on, so this
// is only a reason for a warning. A sink that may not be read shows nothing. sizes and bounds are as for FindRecreated.
func FindYoung(
	ctx context.Context, c Cluster, sizes []*planner.Plan, topics []string,
	bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log,
) (map[string]int64, error) {
	isTruncated := map[string]bool{}
	for id, b := range bounds {
		isTruncated[id.Topic] = isTruncated[id.Topic] || b.Start > 0
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return isTruncated[topic] })
	if len(topics) == 0 {
		return nil, nil
	}
	firstResults, _, err := firstResultsOf(ctx, c, sizes, topics)
	if err != nil {
		return nil, err
	}
	return sizes[0].FindYoungTopics(firstResults, bounds, log)
}

// topicsOfUntruncatedSinks returns the source topics of those sinks whose logs all begin at offset 0. The other sinks
// need not be read, because retention explains why their results are older than the records.
func topicsOfUntruncatedSinks(plan *planner.Plan, bounds map[stream.Partition]checkpoint.Bounds) []string {
	hasTruncatedLog := map[string]bool{}
	for id, b := range bounds {
		if b.Start > 0 {
			hasTruncatedLog[plan.Sink(id.Topic)] = true
		}
	}
	topics := cluster.TopicsOf(slices.Collect(maps.Keys(bounds)))
	return slices.DeleteFunc(topics, func(topic string) bool { return hasTruncatedLog[plan.Sink(topic)] })
}

// showsWhereLogsBegan reports whether a result proves that the source once began no later than its window. An empty
// result does not. Nor does that of a backfill, whose records may have been imported behind newer ones.
func showsWhereLogsBegan(r *kgo.Record) bool {
	return records.BackfillMark(r) == nil && cluster.CountOf(r) > 0
}

// existingSinks returns the sinks of some source topics in one window size, without those that are not created yet.
// Those that could not be described are in failed instead.
func existingSinks(ctx context.Context, c Cluster, size *planner.Plan, topics []string) (sinks []string, failed map[string]error) {
	for _, topic := range topics {
		sinks = append(sinks, size.Sink(topic))
	}
	slices.Sort(sinks)
	sinks = slices.Compact(sinks)
	missing, failed := c.Missing(ctx, sinks)
	isUnavailable := func(sink string) bool { return missing[sink] != nil || failed[sink] != nil }
	return slices.DeleteFunc(sinks, isUnavailable), failed
}

// noteFirstResult makes the window that ends at end the first result of a source topic, unless another window size has
// an earlier one.
func noteFirstResult(firstResults map[string]checkpoint.ResultWindow, topic string, size *planner.Plan, end int64) {
	if known, ok := firstResults[topic]; !ok || end < known.End {
		firstResults[topic] = checkpoint.ResultWindow{Start: size.EarliestOpenStart(end - 1), End: end}
	}
}

// noteRecreatedEarlier tells a new rollup which topics lack their first records although they begin at offset 0.
func (c *check) noteRecreatedEarlier(ctx context.Context, usable Topics) error {
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	bounds, err := logs.Bounds(usable.partitions())
	if err != nil {
		return err
	}
	recreated, err := FindRecreated(ctx, c.cluster, c.plan.Alone(), bounds, logs)
	if err != nil {
		return err
	}
	c.report.Origin.RecreatedEarlier = recreated.BeginTimes
	c.report.Origin.Checked = bounds
	if f, found := recreated.Doubt(); found {
		c.warn("rollups", f)
	}
	return nil
}

// noteYoung tells a first start under --start which topics may lack their first records although they begin at offset 0.
// That only leads to warnings, so a topic counts even if the others in its sink reach further back.
func (c *check) noteYoung(ctx context.Context, usable Topics) error {
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	bounds, err := logs.Bounds(usable.partitions())
	if err != nil {
		return err
	}
	c.report.Origin.Checked = bounds
	c.report.Origin.RecreatedEarlier, err = FindYoung(ctx, c.cluster, c.plan.Alone(), usable.Names(), bounds, logs)
	return err
}
