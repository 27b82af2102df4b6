package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file computes the watermark of a shard, the least of its partitions' watermarks, and
// closes windows. Closed-through is the watermark less grace.

// advanceClosedThrough raises closed-through, unless records that were committed before are still being read again.
func (s *shard) advanceClosedThrough(now int64) {
	active, bounded := false, s.bounded()
	for _, p := range s.partitions {
		if p.replaying() {
			return
		}
		if s.isIdle(p, now) {
			p.idle.notWaitedFor = true
		} else {
			active = true
		}
	}
	s.allIdle = s.allIdle || !active && !bounded // until a record comes, even if the ends are not known for a while
	switch {
	case active || bounded:
		s.closeByWatermark(s.watermark(now))
		if !active {
			s.closeOpenWindows()
		}
	default:
		if clock := s.silentWatermark(); clock != stream.None {
			s.closeByWatermark(min(clock-s.plan.Idle, s.lastOpenEnd()+s.plan.Grace))
		}
	}
}

// watermark is the least watermark of the partitions that are waited for. When none is waited
// for, it is the largest of all. progress.go computes the watermark of a partition.
func (s *shard) watermark(now int64) int64 {
	low, high, active := int64(math.MaxInt64), int64(stream.None), false
	for _, p := range s.partitions {
		high = max(high, p.progress.watermark)
		if !s.isIdle(p, now) {
			low, active = min(low, p.progress.watermark), true
		}
	}
	if active {
		return low
	}
	return high
}

// silentWatermark is the watermark when all partitions are silent, by the clock alone: the least
// of the partitions that have open windows. Their usual delays, or history.go, say how late more
// records of these windows can come. None means that no window is open.
func (s *shard) silentWatermark() int64 {
	clock, open := int64(math.MaxInt64), false
	for _, p := range s.partitions {
		if s.kind.lastEnd(p) != stream.None {
			clock, open = min(clock, s.silentWatermarkOf(p)), true
		}
	}
	if !open {
		return stream.None
	}
	return clock
}

// closeByWatermark moves closed-through to a watermark less grace.
func (s *shard) closeByWatermark(watermark int64) {
	if watermark > stream.None+s.plan.Grace {
		s.closeThrough(watermark - s.plan.Grace)
	}
}

// closeThrough closes the windows that end at or before a time, as far as the gate allows.
func (s *shard) closeThrough(end int64) {
	if s.gate != nil {
		end = min(end, s.gate.maxClosedThrough())
	}
	s.closedThrough = max(s.closedThrough, end)
}

// lastOpenEnd is the largest end of the open windows. Closed-through rises no further when all partitions are
// silent, so that records which are held up upstream are still in time when they come.
func (s *shard) lastOpenEnd() int64 {
	end := int64(stream.None)
	for _, p := range s.partitions {
		end = max(end, s.kind.lastEnd(p))
	}
	return end
}

// isIdle reports whether a partition is idle, so that the watermark does not wait for it. A
// partition is idle if it is read to its end, has no open transaction, and its event time had not
// advanced for the spec's idle when the broker was last asked for its end offset. That request has to
// be recent. A partition that never had a record is idle at once, as is one whose producers' clocks
// were never set. A paused partition is not idle. A bounded one is idle as soon as it is at its bound.
func (s *shard) isIdle(p *partition, now int64) bool {
	if p.bounded() {
		return p.atBound()
	}
	if p.flow.paused || s.plan.Idle == 0 || p.progress.latestEnd.Asked == stream.None || now-p.progress.latestEnd.Asked > 3*s.plan.AskEvery() {
		return false
	}
	if p.reachedOffset() < p.progress.latestEnd.Stable || p.progress.latestEnd.Stable != p.progress.latestEnd.High || p.reachedOffset() > p.progress.latestEnd.High {
		return false // there is more to read, or more has come since the answer
	}
	if p.progress.latestEnd.High == 0 {
		return p.progress.latestEnd.Asked >= p.idle.activeSince // an older answer may miss a record that came when the shard became active
	}
	return p.progress.latestEnd.Asked-p.idle.activeSince >= s.plan.Idle || p.progress.largestTime != stream.None && s.hasUnsetClock(p)
}

// hasUnsetClock reports whether the clocks of a partition's producers were never set: its live records
// are older than any usual delay, and those of another partition are not.
func (s *shard) hasUnsetClock(p *partition) bool {
	return p.progress.isLive() && p.progress.age() > longestDelay && slices.ContainsFunc(s.partitions, func(q *partition) bool { return q.progress.isLive() && q.progress.age() <= longestDelay })
}

// needsEnd reports whether the end of a partition has to be asked for: the partition may be
// idle, or its watermark waits for the clock.
func (s *shard) needsEnd(p *partition, now int64) bool {
	switch {
	case p.bounded():
		return false
	case p.progress.watermark < p.progress.largestTime && p.reachedOffset() >= p.progress.latestEnd.High:
		return true
	}
	return s.plan.Idle > 0 && (p.progress.largestTime == stream.None || now-p.idle.activeSince >= s.plan.Idle)
}
