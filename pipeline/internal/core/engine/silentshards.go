package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps a silent partition of a first stage from stopping a second stage that runs on a schedule.
//
// Under --until-end, silence closes no window. With shard: partition, a partition that gets no more records would thus
// keep its last window open in every run, and a second stage would wait for that window forever. So a partition whose
// event time has not moved in a whole run goes by the others, as it would if all were in one shard.

// FollowedSinks tells a worker under --until-end which of its sinks are read by second stages.
func FollowedSinks(w *Worker, sinks []string) {
	for _, size := range w.sizes {
		size.followedSinks = sinks
	}
}

// closeSilentShards closes the open windows of the silent shards that another shard of their sink has passed. It
// does nothing until everything is read.
func (size *Size) closeSilentShards() {
	if len(size.followedSinks) == 0 || !size.plan.ByPartition() || size.plan.Idle == 0 || !size.allRead() {
		return
	}
	furthest := map[string]int64{} // by sink, the largest closed-through
	for _, s := range size.shards {
		through, known := furthest[s.sink]
		if slices.Contains(size.followedSinks, s.sink) && (!known || s.closedThrough > through) {
			furthest[s.sink] = s.closedThrough
		}
	}
	for _, s := range size.shards {
		through, isFollowed := furthest[s.sink]
		progress := &s.partitions[0].progress
		isSilent := progress.largestTime != stream.None && progress.raisedAt == stream.None
		if !isFollowed || !isSilent || !s.pending.ready || s.followsStage() {
			continue
		}
		lastOwed := s.lastOpenEnd()
		if s.plan.Spec.Window.Empty {
			lastOwed = max(lastOwed, s.plan.LastEmptyEnd(progress.largestTime))
		}
		s.closeThrough(min(through, lastOwed))
		s.pending = s.pendingWork()
	}
	size.sumPending()
}
