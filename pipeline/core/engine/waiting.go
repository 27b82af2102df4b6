package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file decides how long the windows of a shard wait for delayed records.
//
// A grace or idle that the spec sets always holds. Their defaults must not stop a pipeline, so they give way to three
// limits, down to plan.LeastGrace and plan.LeastIdle:
//
//	retention    If the source keeps its records too briefly, the shard waits the least from the start.
//	max_replay   Whenever a restart would read more than half as many records again, the oldest windows close at once.
//	memory       The worker's owner halves the wait each time that memory runs short, and restores it when there is room.
//
// For example, take windows of 10 s, 100 records a second and a max_replay of 16,000. At the watermark 85 s, no window
// has waited for two minutes yet, and the open ones have 8,500 records. The oldest has waited for 75 s, so the shard tries
// half of that. This closes the windows up to 40 s and leaves 4,500 records, after which the whole wait applies again.
//
// A shard is the set of partitions whose records are aggregated together, and each window size (Size) has its own copy
// of it. Times and durations are in ns, and each parameter now is the clock time of the last poll.

// noLimit is the longest wait of a shard that nothing limits.
const noLimit = math.MaxInt64

// wait is how long the windows of a shard wait.
type wait struct {
	// grace and idle are the values in force of the two settings. idle is 0 if it is off.
	grace, idle int64
	// behindClock is how far the watermark of a shard is behind the clock while all its partitions are silent. An idle
	// that the spec sets is added to grace, so it is that idle. The default idle overlaps with grace, so it is the rest.
	behindClock int64
	// longest is the most that the limits allow, or noLimit. It also applies to the records that a scan has found.
	longest int64
}

// WaitLimit is a limit to which the default wait gives way.
type WaitLimit int

// These are the limits.
const (
	ByRetention WaitLimit = iota
	ByReplay
	ByMemory
	waitLimits // the number of limits
)

// Shortening says that a limit has made a shard wait less than the default.
type Shortening struct {
	Limit WaitLimit
	// Topic is a source topic of the shard. It is "" in the zero value, which stands for no shortening.
	Topic string
	// Wait is how long after their end its windows were closed at the earliest.
	Wait int64
}

// waitWithin returns the wait of the shard if the limits allow no more than longest.
func (s *shard) waitWithin(longest int64) wait {
	plan := s.plan
	w := wait{
		grace:   min(max(longest, plan.LeastGrace), plan.Grace),
		idle:    min(max(longest, plan.LeastIdle), plan.Idle),
		longest: longest,
	}
	w.behindClock = w.idle
	if w.idle > plan.LeastIdle {
		w.behindClock = max(w.idle-w.grace, 0)
	}
	return w
}

// closeWithinLimits closes the windows that have waited for as long as the spec asks and the limits allow. The shard must
// have all its partitions.
func (s *shard) closeWithinLimits(now int64) {
	s.wait = s.waitWithin(s.longestWait())
	s.advanceClosedThrough(now)
	for s.canWaitLess() && s.hasTooLongReplay() {
		closedBefore := s.committableThrough()
		s.wait = s.waitWithin(min(s.wait.longest, s.oldestWait()) / 2)
		s.advanceClosedThrough(now)
		if s.committableThrough() > closedBefore {
			s.noteShortening(ByReplay, s.partitions[0], s.wait.longest)
		}
	}
	if s.wait.longest != noLimit {
		s.shortenedThrough = s.closedThrough
	}
}

// longestWait returns what the shard's sources and the worker's memory allow.
func (s *shard) longestWait() int64 {
	if !s.plan.HasDefaultWait() {
		return noLimit
	}
	// A second stage knows from the commits of the first when it has all records.
	if !slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.marks.Follows() }) {
		return 0
	}
	for _, p := range s.partitions {
		if p.waitsLeast {
			s.noteShortening(ByRetention, p, 0)
			return 0
		}
	}
	if s.memoryWait != noLimit {
		s.noteShortening(ByMemory, s.partitions[0], s.memoryWait)
	}
	return s.memoryWait
}

// canWaitLess reports whether the shard has a window that a shorter wait might close.
func (s *shard) canWaitLess() bool {
	isAboveLeast := s.wait.longest > s.plan.LeastGrace || s.wait.idle > s.plan.LeastIdle
	return s.plan.HasDefaultWait() && isAboveLeast && s.oldestWait() >= s.plan.LeastGrace
}

// oldestWait returns how far the shard's largest event time is past the end of its oldest window that is not final, or -1
// if no window has ended.
func (s *shard) oldestWait() int64 {
	oldestEnd := s.oldestOpenEnd()
	largest := s.largestTime()
	if oldestEnd == stream.None || largest < oldestEnd {
		return -1
	}
	return int64(min(uint64(largest-oldestEnd), noLimit)) // The times can be further apart than an int64 holds.
}

// hasTooLongReplay reports whether a restart would need more than half of max_replay after a commit of the closed windows.
// Windows that have snapshots stay within max_replay by saving one.
//
// The other half is for the times in which even the least wait closes nothing. After a restart, for example, the records
// of the outage are committed before a quiet partition is idle again, and a second restart must not be refused then.
func (s *shard) hasTooLongReplay() bool {
	if s.plan.Snapshots.Enabled || s.replaying() {
		return false
	}
	limit := s.plan.Spec.MaxReplay / 2
	var sinceLastCommit int64
	for _, p := range s.partitions {
		sinceLastCommit += p.offsets.applied - p.replay.fromOffset
	}
	if sinceLastCommit <= limit { // This saves looking at the windows.
		return false
	}
	var records int64
	through := s.committableThrough()
	for _, p := range s.partitions {
		records += p.offsets.applied - s.kind.replayFrom(p, through)
	}
	return records > limit
}

func (s *shard) noteShortening(limit WaitLimit, p *partition, longest int64) {
	s.shortenings[limit] = Shortening{Limit: limit, Topic: p.ID.Topic, Wait: max(longest, s.plan.LeastGrace)}
}

// TakeShortenings returns one example for each limit that has made a window size wait less since the last call.
func (size *Size) TakeShortenings() []Shortening {
	all := size.shortenings
	size.shortenings = [waitLimits]Shortening{}
	return slices.DeleteFunc(all[:], func(s Shortening) bool { return s.Topic == "" })
}

// WaitLess halves the time for which windows have waited in each size, so that the next step writes the oldest ones.
func (w *Worker) WaitLess() {
	for _, size := range w.sizes {
		longest := int64(-1)
		for _, s := range size.shards {
			if s.canWaitLess() {
				longest = max(longest, min(s.wait.longest, s.oldestWait()))
			}
		}
		// A backlog can have much older windows than any default waits for, and half of their age might close nothing.
		longest = min(longest, int64(spec.DefaultIdle))
		if longest >= 0 {
			size.setMemoryWait(longest / 2)
			size.cadence.endInterval()
		}
	}
}

// WaitFully undoes WaitLess.
func (w *Worker) WaitFully() {
	for _, size := range w.sizes {
		if size.memoryWait != noLimit {
			size.setMemoryWait(noLimit)
		}
	}
}

func (size *Size) setMemoryWait(longest int64) {
	size.memoryWait = longest
	for _, s := range size.shards {
		s.changed = true
	}
}
