package backfill

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file has what the readings of the sinks and of the updates topics have in common. An updates topic is the
// companion of a sink that gets every version of a result. A windowRange needs the source records from its startTime
// on, which can be before its first window if counters need earlier samples.

// outputs reads the sinks and the updates topics for one membership, revision run or dry run.
type outputs struct {
	task    *task
	windows *coverage
	ids     identifier
	// partitionCounts has the number of partitions of each topic for which offsetsOfResults has been called.
	partitionCounts cluster.PartitionCounts
	comparison      *valueComparison // It is nil unless the run compares the values of stored results (values.go).
}

// offsetsOfResults is cluster.OffsetsOfResults for the given windows.
func (o *outputs) offsetsOfResults(
	ctx context.Context, windowsByTopic map[string]*windowRange, offsetsBefore int64,
) (cluster.Ranges, error) {
	startTimes := map[string]int64{}
	for topic, windows := range windowsByTopic {
		startTimes[topic] = windows.startTime
	}
	ranges, bounds, err := cluster.OffsetsOfResults(ctx, o.task.Cluster, startTimes, offsetsBefore, o.task.Log)
	o.partitionCounts.Add(slices.Collect(maps.Keys(bounds))...)
	return ranges, err
}

// provenanceOf returns the provenance of a result in a topic.
func (o *outputs) provenanceOf(r *kgo.Record) provenance {
	shard := records.ShardOf(r)
	return provenance{
		Version:         cluster.VersionOf(r, o.partitionCounts[r.Topic]),
		warnings:        cluster.WarningsOf(r),
		addedWarnings:   addedWarningsOf(r),
		label:           labelOf(r),
		isOfOtherShard:  o.isOtherShard(shard),
		isOfFormerShard: o.ids.isFormerShard(shard),
	}
}

// isOtherShard reports whether a run that counts the groups of its one shard does not compute the shard which a result
// names. A result names none unless each source partition is a shard.
func (o *outputs) isOtherShard(shard string) bool {
	if !o.task.traits.countsGroups || shard == "" {
		return false
	}
	sink := o.task.Topics[0].Sink // All topics of a shard have the same one.
	return len(o.windows.rangesOf(&stream.Result{Sink: sink, Shard: shard})) == 0
}

// reread reads some offsets again, and calls note for each result that has not been withdrawn, if this pipeline has
// written it under its present id or under one of formerIDs. withdrawn has the tombstones in these offsets.
func (o *outputs) reread(
	ctx context.Context,
	ranges cluster.Ranges,
	withdrawn *cluster.Withdrawals,
	formerIDs map[string]bool,
	note func(*kgo.Record, *stream.Result),
) error {
	return o.task.readRanges(ctx, noProgress, maps.Clone(ranges), func(record *kgo.Record) error {
		writer := cluster.WriterOf(record)
		closes, isResult := records.WindowEnd(record, writer)
		isOurs := writer == o.task.Plan.Spec.Identity() || formerIDs[writer]
		if isResult && isOurs && len(record.Value) > 0 && !withdrawn.Hides(record) {
			note(record, resultOf(record, closes))
		}
		return nil
	})
}
