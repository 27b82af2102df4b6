package preflight

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file completes the origin of a pipeline with shard: partition whose group has offsets. Its partitions share a
// sink but not their progress, so neither the commits nor the results of one partition speak for another.

func (c *check) checkPartitionShards(ctx context.Context, usable Topics) error {
	err := c.eachSize(usable, func(usable Topics) error { return c.checkJoiningTopics(ctx, usable) })
	if err != nil {
		return err
	}
	return c.dropExplainedResults(ctx, usable)
}

// checkJoiningTopics deals with the topics that have no offsets, and share a sink with topics that have some. Such a
// topic is usually new, but it may have been in the spec before its offsets expired. Its partitions then continue after
// the results that name them. Other results do not count, because they would cost a new topic its history.
func (c *check) checkJoiningTopics(ctx context.Context, usable Topics) error {
	sinksWithoutOffsets := c.uncommitted(usable.partitions(), c.report.Commits) // checkWritten has dealt with these.
	var joining Topics
	var sinks []string
	for _, topic := range usable {
		hasOffsets := slices.ContainsFunc(topic.Partitions, c.report.Commits.Has)
		if !hasOffsets && !slices.Contains(sinksWithoutOffsets, topic.Sink) {
			joining = append(joining, topic)
			sinks = append(sinks, topic.Sink)
		}
	}
	slices.Sort(sinks)
	sinks = c.existing(slices.Compact(sinks))
	if len(sinks) == 0 {
		return nil
	}

	ends, unreadable, err := c.lastWindowsOfReadable(ctx, usable, sinks)
	if err != nil {
		return err
	}
	var readErr error
	var uncertain []stream.Partition
	for _, id := range joining.partitions() {
		sink := c.plan.Sink(id.Topic)
		key := checkpoint.ShardInSink(sink, id.ShardName())
		_, hasUntracedResults := ends[sink]
		if end, hasOwnResults := ends[key]; hasOwnResults {
			c.notesWritten(map[string]int64{key: end})
		} else if hasUntracedResults || unreadable[sink] != nil {
			uncertain = append(uncertain, id)
			readErr = cmp.Or(readErr, unreadable[sink])
		}
	}
	if len(uncertain) > 0 {
		c.warn("shard", uncertainHistory(cluster.TopicsOf(uncertain), readErr))
	}
	return nil
}

// uncertainHistory returns the warning about joining topics that may already have results. readErr may be nil.
func uncertainHistory(topics []string, readErr error) finding.Finding {
	attrs := []any{"topics", words.List(topics, 3)}
	reason := "not all results in the sink can be traced to a topic"
	if readErr != nil {
		attrs = append(attrs, "error", readErr.Error())
		reason = fmt.Sprintf("the sink cannot be read (%v)", readErr)
	}
	f := finding.New(finding.WindowsWrittenTwice, "The consumer group has no offsets for %s, and %s. "+
		"Such topics are read as new topics. If this pipeline has read them before, their windows are written again, "+
		"so check the sink for duplicates. Otherwise no action is needed.", named("topic", topics), reason)
	f.Severity = finding.Warning
	return f.Titled("Windows of an added topic may be written twice").Keyed(topics).With(attrs...)
}

// lastWindowsOfReadable is like lastWindowsByShard, but sets aside the sinks that cannot be read. Such a sink must
// neither keep the pipeline from starting, nor hide the results in the other sinks.
func (c *check) lastWindowsOfReadable(
	ctx context.Context, usable Topics, sinks []string,
) (ends map[string]int64, unreadable map[string]error, err error) {
	ends, err = c.lastWindowsByShard(ctx, usable, sinks)
	if !cluster.IsStop(err) && !retry.Denied.Has(err) {
		return ends, nil, err
	}
	if len(sinks) == 1 {
		return nil, map[string]error{sinks[0]: err}, nil
	}
	ends = map[string]int64{}
	unreadable = map[string]error{}
	for half := range slices.Chunk(sinks, (len(sinks)+1)/2) {
		found, failed, err := c.lastWindowsOfReadable(ctx, usable, half)
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(ends, found)
		maps.Copy(unreadable, failed)
	}
	return ends, unreadable, nil
}

// lastWindowsByShard returns how far each shard has written in some sinks, in the form of checkpoint.Origin.Written.
func (c *check) lastWindowsByShard(ctx context.Context, usable Topics, sinks []string) (map[string]int64, error) {
	found, _, err := findWritten(ctx, c, usable, sinks)
	if err != nil {
		return nil, err
	}
	// ByShard would warn that partitions skip windows for the results that it cannot trace, but here they do not.
	return c.cluster.ByShard(ctx, c.plan, latestWindows(found), nil)
}

// dropExplainedResults forgets the first result of a sink if any of its partitions can have produced that result. Locate
// sees one shard at a time, and would take an empty or a new partition for a recreated topic. If only some topics of a
// sink begin later than the result, nothing tells them from new or quiet ones, so a warning names them.
func (c *check) dropExplainedResults(ctx context.Context, usable Topics) error {
	o := &c.report.Origin
	if len(o.FirstResults) == 0 {
		return nil
	}
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	bounds, err := logs.Bounds(usable.partitions())
	if err != nil {
		return err
	}
	first := maps.Clone(o.FirstResults) // A membership may be reading the old map.
	for id, b := range bounds {
		if b.Start > 0 { // Retention explains why the results are older than the records.
			delete(first, id.Topic)
		}
	}
	beginTimes, err := c.plan.FindYoungTopics(first, bounds, logs)
	if err != nil {
		return err
	}

	explainsResult := func(topic *Topic) bool { return beginTimes[topic.Name] == 0 }
	var young []string
	for _, topics := range usable.BySink() {
		if !slices.ContainsFunc(topics, explainsResult) {
			continue
		}
		for _, topic := range topics {
			delete(first, topic.Name)
			if !explainsResult(topic) {
				young = append(young, topic.Name)
			}
		}
	}
	o.FirstResults = first
	if len(young) > 0 {
		f := finding.New(finding.WindowsPartial, "The records of %s begin later than the first results in the sink. "+
			"Nothing is missing if a topic is new or was quiet. If it was deleted and recreated, the window in which its "+
			"records begin lacks the records of the old topic.", named("topic", young))
		c.warn("", f.With("topics", words.List(young, 3)))
	}
	return nil
}
