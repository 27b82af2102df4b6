package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file counts what waits for a commit, from which cadence.go decides when one is due. A shard is counted again only
// when it has changed, so that a step costs almost nothing for shards in which nothing happens.
//
// A shard is the set of partitions whose records are aggregated together, and each window size (Size) has its own copy
// of it. Its results wait once their windows end by closed-through, which is the watermark minus grace. It is blocked
// while its sink refuses results. It replays while it reads committed records again to rebuild its open windows. A
// bounded run, such as one under --until-end, reads each partition only up to the offset where it ended at the start.
// A group state is what one group holds in one part of an open window, and each partition has its own.

// pending is what waits for a commit, in one shard or in all shards of a size together.
type pending struct {
	// ready is set if the shard is not blocked and can be part of a commit. It is not set in the sum of a size.
	ready bool
	// hasNewPartition is set if a partition has no commit yet.
	hasNewPartition bool
	// allRead is set if all records of a bounded run are applied, or belong to a blocked shard.
	allRead bool

	// The next five fields count only shards that are ready.
	results           int   // an estimate of the results that wait
	shardsWithResults int   // how many shards have such results; it is set only in the sum of a size
	states            int   // an estimate of the group states that a commit would free
	deadLetters       int   // the dead letters that wait
	letterBytes       int64 // their memory

	blockedShards int             // how many shards are blocked
	heldBlocked   windows.Holding // what the windows of the blocked shards hold

	// closedThrough is the largest closed-through of the shards in which results or dead letters wait, or None. Its
	// distance from the clock shows whether they are live or belong to a backlog.
	closedThrough int64
}

// pendingWork counts what waits in the shard. A shard that is blocked or not ready has nothing for a commit.
func (s *shard) pendingWork() pending {
	if s.blocked != nil {
		return pending{
			blockedShards: 1,
			heldBlocked:   s.heldInWindows(),
			allRead:       s.bounded(), // A blocked shard is not read, so a bounded run does not wait for its records.
			closedThrough: stream.None,
		}
	}

	work := pending{ready: s.readyToCommit(), closedThrough: stream.None}
	results, states := s.kind.waiting() // Both are estimates, but results is 0 only if none waits.
	if results > 0 {
		work.closedThrough = s.closedThrough
	}
	if !work.ready {
		return work
	}

	work.results = results
	work.states = states
	work.allRead = true
	for _, p := range s.partitions {
		work.deadLetters += len(p.uncommitted.deadLetters)
		work.letterBytes += p.uncommitted.letterBytes
		// A partition is not read before its first commit, so that commit is urgent.
		work.hasNewPartition = work.hasNewPartition || p.lastCommit.offset == stream.None
		work.allRead = work.allRead && p.atBound()
	}
	if work.deadLetters > 0 {
		work.closedThrough = s.closedThrough
	}
	return work
}

// readyToCommit reports whether the shard's open windows have all their records so far: the worker has every partition,
// and none of them replays. The other window sizes must have finished their replays too, because all sizes commit the
// same offsets.
//
// Size.closeWindows sets hadAllPartitions once it has seen the shard with all its partitions. Until then, the shard's
// closed-through has not been computed for all of them.
func (s *shard) readyToCommit() bool {
	if !s.hadAllPartitions || !s.hasAllPartitions() || s.awaitsFirstStage {
		return false
	}
	return !s.replaying() && !slices.ContainsFunc(s.otherSizes, (*shard).replaying)
}

// replaying reports whether any partition of the shard still has to read committed records again.
func (s *shard) replaying() bool { return slices.ContainsFunc(s.partitions, (*partition).replaying) }

// sumPending sets size.pending to the sum of what waits in all shards. It also tells the store how much the blocked
// shards hold, which its limits on memory leave out because no commit can free it.
func (size *Size) sumPending() {
	sum := pending{allRead: true, closedThrough: stream.None}
	for _, s := range size.shards {
		work := &s.pending
		// If neither the group's leader nor its commits know the topics of a shard, the shard is never ready. So it
		// does not count for allRead.
		isUnknown := s.partitionCount == 0
		sum.allRead = sum.allRead && (work.allRead || isUnknown)
		sum.hasNewPartition = sum.hasNewPartition || work.hasNewPartition
		sum.results += work.results
		if work.results > 0 {
			sum.shardsWithResults++
		}
		sum.states += work.states
		sum.deadLetters += work.deadLetters
		sum.letterBytes += work.letterBytes
		sum.blockedShards += work.blockedShards
		sum.heldBlocked.Add(work.heldBlocked)
		sum.closedThrough = max(sum.closedThrough, work.closedThrough)
	}
	size.pending = sum
	size.store.SetBlocked(sum.heldBlocked)
}

// heldInWindows returns how much the shard's open windows hold. Cells counts their group states. Values counts what
// max_samples limits: the values of exact quantiles, and the samples that the functions of counters and gauges keep.
func (s *shard) heldInWindows() windows.Holding {
	var sum windows.Holding
	for _, p := range s.partitions {
		sum.Add(s.store.Holds(&p.Panes))
	}
	return sum
}
