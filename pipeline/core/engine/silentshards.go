package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps a silent partition of a first stage from stopping a second stage that runs on a schedule.
//
// Under --until-end, silence closes no window. With shard: partition, a partition that gets no more records would thus
// keep its last window open in every run, and a second stage would wait for that window forever. So a partition whose
// event time has not moved in a whole run goes by the others once they are ahead by idle, as if all were in one shard.

// FollowedSinks tells a worker under --until-end which of its sinks are read by second stages.
func (w *Worker) FollowedSinks(sinks []string) {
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
	newest := newestOf(size.shards...)
	for _, s := range size.shards {
		through, isFollowed := furthest[s.sink]
		if !isFollowed || !s.pending.ready || s.followsStage() {
			continue
		}
		p := s.partitions[0]
		// --close-open or an earlier stage may have taken the furthest shard beyond the records that are arriving.
		through = min(through, s.nextRecordTime(p, newest)-s.wait.grace)
		isSilent := p.progress.raisedAt == stream.None && stream.Plus(p.progress.largestTime, s.wait.idle) <= through
		if !isSilent {
			continue
		}
		// A partition that keeps getting unusable records never seems idle to the second stage, so it has to keep up with
		// the others. Any other one writes only what it owes, and can still take old records for the later windows.
		getsNoise := p.offsets.applied > p.offsets.committedAtAssignment
		if !getsNoise {
			through = min(through, s.lastOwedEnd(p))
		}
		s.closeThrough(through)
		s.pending = s.pendingWork()
	}
	size.sumPending()
}

// lastOwedEnd returns the end of the last window that gets a result if the shard's only partition stays silent, or None.
func (s *shard) lastOwedEnd(p *partition) int64 {
	if s.plan.Spec.Window.Empty && p.progress.largestTime != stream.None {
		return max(s.lastOpenEnd(), s.plan.LastEmptyEnd(p.progress.largestTime))
	}
	return s.lastOpenEnd()
}
