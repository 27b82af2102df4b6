package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the watermark of a shard, and closes its windows.
//
// A shard is the set of partitions whose records are aggregated together. Each partition has a watermark, which is the
// event time up to which its records are assumed to have come (progress.go). The shard uses the lowest of them, so
// that a fast partition cannot close windows early. It leaves out the idle partitions, which are read to their end and
// have been silent for the spec's idle. Closed-through is the shard's watermark minus grace, and the windows that end
// by then are closed: their results wait for a commit. A bounded run, such as one under --until-end, reads each
// partition only up to its bound, the offset where it ended at the start.
//
// For example, take windows of 10 s, a grace of 5 s and an idle of 10 s. Two partitions have reached 37 s and 33 s, and
// a third is idle. The watermark is 33 s and closed-through is 28 s, so the windows up to 20 s are closed. If the other
// two fall silent as well, the clock takes over. If records usually come 2 s after their event time, the last one came
// at 39 s, so all partitions are idle from 49 s on. When the clock shows 52 s, closed-through is 52 - 2 - 10 - 5 = 35 s.
// It stops at 40 s, where the last window with records ends. The values of grace and idle that apply are in shard.wait
// (waiting.go).
//
// progress.latestEnd is the broker's latest answer to where a partition ends. High is the offset after its last record,
// Stable is the last stable offset, and Asked is the clock time of the question. idle.activeSince is the clock time at
// which the partition's idle timeout last began, usually because a record moved its event time on.
//
// Each parameter now is the clock time of the last poll. All times are in ns. None is less than any other time.

// advanceClosedThrough closes the windows that the watermark has passed. The shard must have all its partitions.
func (s *shard) advanceClosedThrough(now int64) {
	for _, p := range s.partitions {
		p.marks.Advance(p.reachedOffset())
	}
	anyActive := false
	for _, p := range s.partitions {
		if p.replaying() {
			return // The open windows are still being rebuilt from the records below the committed offset.
		}
		if s.isIdle(p, now) {
			p.idle.notWaitedFor = true // Its next record opens the windows again that are closed but not committed.
		} else {
			anyActive = true
		}
	}

	switch {
	case s.followsStage():
		s.closeByStages(now)
	case anyActive:
		s.closeByWatermark(s.watermark(now))
	case s.bounded():
		// Everything is read. Silence closes no window in a bounded run, but --close-open may.
		s.closeByWatermark(s.watermark(now))
		s.closeOpenWindows()
	default:
		// allIdle stays set until a record comes, even if the end offsets are not known for a while. That record then
		// restarts the idle timeouts of all partitions.
		s.allIdle = true
		// Closed-through does not go beyond the open windows, so that records which are held up upstream are still in
		// time for the later windows when they come.
		s.closeByWatermark(min(s.watermarkByClock(), stream.Plus(s.lastOpenEnd(), s.wait.grace)))
	}
}

// watermarkByClock returns the watermark by which the windows of an idle shard close. It is None unless allIdle is
// set and a window is open. It is also None in a second stage, which goes by the first.
func (s *shard) watermarkByClock() int64 {
	if !s.allIdle || s.followsStage() {
		return stream.None
	}
	silent := s.silentWatermark()
	if silent == stream.None {
		return stream.None
	}
	return silent - s.wait.behindClock
}

// watermark returns the lowest watermark of the partitions that are not idle. If all are idle, it returns the highest
// of all. The result is None if that partition has no watermark yet.
func (s *shard) watermark(now int64) int64 {
	lowestActive := int64(math.MaxInt64)
	highest := int64(stream.None)
	anyActive := false
	for _, p := range s.partitions {
		highest = max(highest, p.watermark())
		if !s.isIdle(p, now) {
			lowestActive = min(lowestActive, p.watermark())
			anyActive = true
		}
	}
	if anyActive {
		return lowestActive
	}
	return highest
}

// silentWatermark returns the watermark by the clock alone, for a shard in which all partitions are silent. Only the
// partitions with open windows count, because their usual delays say how late more records of these windows can come
// (or their age does, if they hold old data that is being imported). It returns None if all their windows are
// committed.
func (s *shard) silentWatermark() int64 {
	lowest := int64(math.MaxInt64)
	anyOpen := false
	for _, p := range s.partitions {
		if s.kind.lastEnd(p) != stream.None {
			lowest = min(lowest, s.silentWatermarkOf(p))
			anyOpen = true
		}
	}
	if !anyOpen {
		return stream.None
	}
	return lowest
}

// closeByWatermark raises closed-through to a watermark minus grace. It does nothing if the watermark is None, or so
// close to None that the subtraction would overflow.
func (s *shard) closeByWatermark(watermark int64) {
	if watermark <= stream.None+s.wait.grace {
		return
	}
	// A scan may have found unread records of earlier windows. They are waited for as long as the limits allow.
	awaitedFrom := max(s.earliestUnread(), stream.Minus(watermark, s.wait.longest))
	s.closeThrough(min(watermark-s.wait.grace, awaitedFrom))
}

// closeThrough closes the windows that end at or before an event time. If another topic declares the windows, the gate
// keeps those open that may still get records which it holds back.
func (s *shard) closeThrough(end int64) {
	if s.gate != nil {
		end = min(end, s.gate.maxClosedThrough())
	}
	if end > s.closedThrough {
		s.closedThrough = end
		s.warnOfUnfollowedShards(end)
		s.warnOfStraddlers(end)
	}
}

// lastOpenEnd returns the end of the last window that is not committed yet, even if it is closed, or None. That is the
// last one with records, or under window.empty a later one that gets an empty result. Silence and --close-open close
// windows up to this event time, and no further.
func (s *shard) lastOpenEnd() int64 {
	end := int64(stream.None)
	for _, p := range s.partitions {
		end = max(end, s.kind.lastEnd(p))
	}
	return end
}

// isIdle reports whether the watermark does not have to wait for a partition. That is so if the partition is read to
// its end, and its event time had not advanced for the spec's idle when the broker was last asked for that end.
func (s *shard) isIdle(p *partition, now int64) bool {
	if p.marks.Follows() {
		return p.marks.Progress(p.reachedOffset()).Idle() // A first stage can also be silent because it is behind.
	}
	if p.bounded() {
		return p.atBound() // No more records will be read, so there is nothing to wait for.
	}
	idleIsOff := s.wait.idle == 0
	if idleIsOff || p.flow.paused { // A paused partition is silent only because it is not fetched.
		return false
	}
	end := &p.progress.latestEnd
	// The end of a silent partition is asked for once per AskEvery, which is a second at most.
	endIsRecent := end.Asked != stream.None && now-end.Asked <= 3*s.plan.AskEvery()
	if !endIsRecent {
		return false
	}

	moreToRead := p.reachedOffset() < end.Stable
	openTransaction := end.Stable != end.High
	moreHasCome := p.reachedOffset() > end.High
	if moreToRead || openTransaction || moreHasCome {
		return false
	}

	if end.Asked >= s.idleFrom(p) {
		return true
	}
	// Records from clocks that were never set would hold the watermark back for ever, so they are not waited for.
	return p.progress.largestTime != stream.None && s.hasUnsetClock(p)
}

// idleFrom returns the clock time at which the idle timeout of a partition ends. idle must not be off.
func (s *shard) idleFrom(p *partition) int64 {
	return max(stream.Plus(p.idle.activeSince, s.plan.LeastIdle), stream.Plus(p.idle.awaitedSince, s.wait.idle))
}

// hasUnsetClock reports whether the clocks of a partition's producers seem never to have been set: the records that it
// gets right now are older than any delay explains, while those of another partition are not.
func (s *shard) hasUnsetClock(p *partition) bool {
	// A live partition has just been read to its end. Its age is how far its largest event time is behind the clock,
	// and longestDelay is a week.
	getsOldRecords := p.progress.isLive() && p.progress.age() > longestDelay
	return getsOldRecords && slices.ContainsFunc(s.partitions, func(other *partition) bool {
		return other.progress.isLive() && other.progress.age() <= longestDelay
	})
}

// needsEnd reports whether the broker has to be asked where a partition ends. Each batch brings such an answer, so this
// is needed only while no records come.
func (s *shard) needsEnd(p *partition, now int64) bool {
	if p.bounded() {
		return false // The end at the start of the run is the only one that counts.
	}
	// The clock holds the watermark below the largest event time, and only a newer answer lets it move on.
	waitsForClock := p.progress.watermark < p.progress.largestTime && p.reachedOffset() >= p.progress.latestEnd.High
	if waitsForClock {
		return true
	}
	mayBeIdle := p.progress.largestTime == stream.None || now-p.idle.activeSince >= s.plan.LeastIdle
	return s.plan.Idle > 0 && mayBeIdle // isIdle needs a recent answer.
}
