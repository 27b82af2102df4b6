package engine

import (
	"math"
	"slices"
)

// This file keeps the reading of a shard's partitions aligned, so that memory does not grow with the length of a
// backlog.
//
// A shard is the set of partitions whose records are aggregated together. Its windows close by the lowest of their
// watermarks, which say how far event time has come in each. So the records of the faster partitions wait in open
// windows. When these hold much, the partitions that are far ahead are paused until the slowest one comes near.
//
// Alignment only decides when records are fetched. If records of a paused partition still arrive, they are applied as
// usual. The slowest partition is paused only for its dead letters, and only until its shard can commit them.
//
// Two measures say how much the open windows hold: the number of group states, as a share of planner.Plan.Cells, and
// the number of values that exact quantiles, counters and gauges keep, as a share of max_samples. A group state is what
// one group holds in one part of a window. Shards whose sink refuses results are not read, and do not count. Nor do the
// values that only wait for the default grace (samples.go). These are the thresholds:
//
//	                          group states   values   decided by
//	commit, if it would free  1/4            1/24     enoughPending, freesEnoughSamples
//	resume, at or below       1/2            1/8      Store.Roomy
//	pause, from               2              1/2      Store.Crowded
//	pause a shard, above      -              1        checkSamples
//
// A partition is idle if it is read to its end and has been silent for the spec's idle, so that windows close without
// it. wait.idle is 0 if that is turned off. Each parameter now is the clock time of the last poll, in ns.

// dryAfter is the longest that alignment waits for a silent partition, in ns.
const dryAfter = int64(10e9)

// statesAhead is about how many group states a partition with very many groups may hold ahead of the slowest one. That
// is more than a small fetch usually brings, so partitions that are read evenly are not paused.
const statesAhead = 1 << 14

// allowedLead returns how far, in ns of event time, a partition may be ahead of the slowest one while the open windows
// are crowded. It is paused if it is more than far ahead, and resumed once it is at most near ahead. inBacklog says
// that the slowest partition has many records left to read.
func (s *shard) allowedLead(p *partition, inBacklog bool) (far, near uint64) {
	// The group states within the length of a window and its grace have to be held in any case. reach is that length,
	// or the gap for sessions.
	length := uint64(s.kind.reach()) + uint64(s.wait.grace)
	switch {
	case s.store.Full():
		// The windows keep more values than max_samples, so only the slowest partition is read. That limits the values
		// which are read ahead to max_samples and one fetch of each partition.
		return 0, 0
	case inBacklog && p.Held >= 8*statesAhead:
		// With so many groups, a lead of two windows would triple the memory. So the lead is limited to the time in which
		// the partition gets about statesAhead states. Live partitions are exempt, because a pause delays their results.
		far = length / uint64(p.Held/statesAhead)
		return far, far / 2
	case s.store.Overfull():
		// The kept values alone crowd the windows, with more than half of max_samples, so the limit is tighter than
		// usual.
		return length, length / 2
	}
	return 2*min(length, math.MaxUint64/4) + 1, length / 2 // The min prevents an overflow.
}

// align adds to a request the partitions that have to be paused, and the paused ones that can be read again. A paused
// partition is read again when the slowest one has come near, or when the open windows have room. One with too many dead
// letters is paused until its shard can commit. Pausing or resuming marks the shard as changed, so that the next step
// computes again which windows are closed.
func (s *shard) align(now int64, r *Request) {
	crowded := s.store.Crowded()
	roomy := s.store.Roomy()
	if !crowded && !s.anyPaused && s.pending.ready {
		return
	}
	s.anyPaused = false
	slowest := s.slowestWatermark(now)
	inBacklog := s.hasLongBacklogAt(slowest)
	for _, p := range s.partitions {
		far, near := s.allowedLead(p, inBacklog)
		lead := p.aheadOf(slowest)
		hoardsLetters := s.hoardsLetters(p)
		switch {
		case p.flow.paused && !hoardsLetters && (roomy || lead <= near):
			p.flow.paused = false
			p.idle.activeSince = now // It could not bring records while it was paused, so any silence begins now.
			s.changed = true
			r.Resume = append(r.Resume, p.ID)
		case (hoardsLetters || crowded && lead > far) && s.mayPause(p, now):
			p.flow.paused = true
			s.changed = true
			r.Pause = append(r.Pause, p.ID)
		}
		if p.flow.paused {
			s.anyPaused = true
		}
	}
}

// hoardsLetters reports whether a partition has more than its part of the memory for dead letters, while its shard cannot
// commit them, as during the replay of another partition. If a commit is tried and fails, the client stops all reading.
func (s *shard) hoardsLetters(p *partition) bool {
	if s.pending.ready {
		return false
	}
	bytes := p.uncommitted.letterBytes
	for _, rollup := range s.otherSizes {
		if inRollup := rollup.partition(p.ID); inRollup != nil {
			bytes = max(bytes, inRollup.uncommitted.letterBytes) // A rollup can refuse records by itself.
		}
	}
	return bytes > s.letterLimit.Bytes/int64(len(s.partitions))
}

// hasLongBacklogAt reports whether a partition with the given watermark has more than statesAhead offsets left to read.
func (s *shard) hasLongBacklogAt(watermark int64) bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool {
		return p.watermark() == watermark && p.progress.latestEnd.Stable > p.reachedOffset()+statesAhead
	})
}

// mayPause reports whether a partition is being fetched, and can be paused without holding up its shard.
func (s *shard) mayPause(p *partition, now int64) bool {
	switch {
	case !p.flow.resumed || p.flow.paused: // resumed says that reading has started, and stays set during a pause.
		return false
	case s.replaysInAnySize(p):
		return false // Nothing is committed until its records below the committed offset have been read again.
	case s.gateHoldsBack(p):
		return false // Windows cannot close until the records that had to wait for their spans have been read again.
	}
	return !s.isIdle(p, now) // An idle partition brings no records, and pausing it would make the shard wait for it.
}

// slowestWatermark returns the lowest watermark of the partitions that still have something to read, in this or another
// window size. It is math.MaxInt64 if there is no such partition, and None if one of them has no watermark yet.
func (s *shard) slowestWatermark(now int64) int64 {
	slowest := int64(math.MaxInt64)
	for _, p := range s.partitions {
		bringsRecords := !s.isIdle(p, now) && !s.isDry(p, now) && !p.atBound()
		if bringsRecords || s.replaysInAnySize(p) {
			slowest = min(slowest, p.watermark())
		}
	}
	return slowest
}

// isDry reports whether a partition is read to its last known end, and has been silent for the spec's idle, or for
// dryAfter if idle is longer or turned off. Windows may have to wait longer for it, but pausing the other partitions
// would not bring its records any sooner.
//
// Under the default idle they are paused all the same, because in two minutes they could read more of a backlog than the
// worker can hold.
func (s *shard) isDry(p *partition, now int64) bool {
	// activeSince is the clock time at which a record last moved the partition's event time on, or its idle timeout was
	// restarted.
	dryFrom := p.idle.activeSince + dryAfter
	switch {
	case s.wait.idle > s.plan.LeastIdle:
		dryFrom = s.idleFrom(p)
	case s.wait.idle > 0:
		dryFrom = min(dryFrom, s.idleFrom(p))
	}
	// High is the high watermark that the broker last reported.
	atEnd := p.reachedOffset() >= p.progress.latestEnd.High
	return !p.flow.paused && atEnd && now >= dryFrom
}

// aheadOf returns how far the partition's watermark is ahead of an event time, in ns, or 0 if it is not ahead. The
// result is unsigned so that it is exact for all times, including None.
func (p *partition) aheadOf(eventTime int64) uint64 {
	if p.watermark() <= eventTime {
		return 0
	}
	return uint64(p.watermark()) - uint64(eventTime)
}
