package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file finds the topics that may have been recreated while the other topics of their sink went on.
//
// Say that the topics a and b share a sink with results since Monday, and that b was recreated on Wednesday. Its log
// begins at offset 0, and that of a explains the results of Monday, so no window is left out. A backfill would then
// replace Monday and Tuesday with results that lack the records of b.
//
// Such a topic looks like one that was added on Wednesday. The live checkpoints can rule out a loss, because a recreated
// topic begins a new basis and an added one does not. The basis is the rows, groups, windows and topics with which
// results are written. If it has ever changed, b counts as a topic that has lost records. Its windows then get
// start-estimated, and --overwrite keeps them if their total would fall (package decision).
//
// A revision run needs this even for a single topic. It revises no window that was written before the topic was
// recreated, but it does revise those that were open then, and must not clear their warning.

// findYoung returns the topics that begin after the first result in their sink, and may have been recreated. Each has
// the event time at which it begins.
func (l *locator) findYoung(ctx context.Context) (map[string]int64, error) {
	if !l.task.traits.usesLiveSink {
		return nil, nil // A backfill with --sink does not read the live sinks.
	}
	topicsOfSink := map[string]int{}
	for _, topic := range l.task.Topics.Names() {
		topicsOfSink[l.plan.Sink(topic)]++
	}
	var suspects []stream.Partition
	for id, p := range l.found.partitions {
		isKnownToFindRecreated := topicsOfSink[l.plan.Sink(id.Topic)] == 1 && l.task.traits.followsLive
		if !isKnownToFindRecreated && !p.windows.isEmpty() && !hasOnlyHadOneBasis(l.live, id) {
			suspects = append(suspects, id)
		}
	}
	return preflight.FindYoung(ctx, l.task.Cluster, []*planner.Plan{l.plan}, cluster.TopicsOf(suspects), l.bounds, l.logs)
}

// hasOnlyHadOneBasis reports whether the live checkpoint of a partition shows that its basis has never changed.
func hasOnlyHadOneBasis(live map[stream.Partition]checkpoint.Checkpoint, id stream.Partition) bool {
	stored, hasCommit := live[id]
	return hasCommit && stored.Basis().Hash != 0 && stored.Basis().Since == stream.None
}
