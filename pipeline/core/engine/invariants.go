package engine

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file checks the relations that the comments on the fields of shard and partition state. The simulators call it
// after each step, so a comment that is no longer true makes a test fail. A running pipeline never calls it.
//
// A shard is the set of partitions whose records are aggregated together, and a worker has one copy of it for each
// window size. Its windows are final up to the event time committed-through, and wait for a commit up to
// closed-through. A replay reads the records below the committed offset again to rebuild the open windows. A gate holds
// records back until the spans that they belong to are known. stream.None is less than any other time or offset.

// EarlierState is what CheckInvariants remembers from one call to the next, in order to notice a value that goes back.
// The zero value is ready for use, and one value can serve several workers.
//
// A partition that is assigned again gets a new *partition, so it is not compared with its earlier assignment.
type EarlierState struct {
	shards     map[*shard]earlierShard
	partitions map[*partition]earlierPartition
}

// earlierShard has the fields of a shard that never go back.
type earlierShard struct {
	committedThrough int64
	hadAllPartitions bool
}

// earlierPartition has the fields of a partition that never go back.
type earlierPartition struct {
	offsets     offsets
	largestTime int64
	watermark   int64
	caughtUpAt  int64
	resumed     bool
}

// CheckInvariants returns an error that names the first invariant which the state of a worker breaks, or nil. It does
// not change the worker. Call it only after a Step that has returned nil, because a step that fails may stop halfway.
//
// The invariants are those of a worker that follows a broker, with a clock that does not go back. A backfill
// (stream.Batch.Floor) and a client whose records end (Ended) override some values, as the comments on the fields say.
func (w *Worker) CheckInvariants(earlier *EarlierState) error {
	if earlier.shards == nil {
		earlier.shards = map[*shard]earlierShard{}
		earlier.partitions = map[*partition]earlierPartition{}
	}
	for i, size := range w.sizes {
		for _, s := range size.shards {
			if err := checkShard(size, s, earlier); err != nil {
				return fmt.Errorf("shard %s in window size %d, at the clock time %d: %w", s.name, i, w.now, err)
			}
		}
	}
	return nil
}

// checkShard checks a shard and then its partitions.
func checkShard(size *Size, s *shard, earlier *EarlierState) error {
	for _, invariant := range shardInvariants {
		if !invariant.holds(s) {
			return brokenInvariant(invariant.says, describeShard(s))
		}
	}
	current := earlierShard{committedThrough: s.committedThrough, hadAllPartitions: s.hadAllPartitions}
	if err := checkChange(shardChangeInvariants, earlier.shards, s, current); err != nil {
		return err
	}
	for _, p := range s.partitions {
		if err := checkPartition(size, s, p, earlier); err != nil {
			return fmt.Errorf("partition %v: %w", p.ID, err)
		}
	}
	return nil
}

func checkPartition(size *Size, s *shard, p *partition, earlier *EarlierState) error {
	for _, invariant := range partitionInvariants {
		if !invariant.holds(size, s, p) {
			return brokenInvariant(invariant.says, describePartition(p)+"; its shard has "+describeShard(s))
		}
	}
	current := earlierPartition{
		offsets:     p.offsets,
		largestTime: p.progress.largestTime,
		watermark:   p.progress.watermark,
		caughtUpAt:  p.progress.caughtUpAt,
		resumed:     p.flow.resumed,
	}
	return checkChange(partitionChangeInvariants, earlier.partitions, p, current)
}

// changeInvariant is a relation between the values of a shard or a partition at two checks that follow each other.
type changeInvariant[Values any] struct {
	says  string
	holds func(before, after Values) bool
}

// checkChange compares the current values of a shard or a partition with those of the last check, if there was one, and
// remembers them for the next.
func checkChange[Key comparable, Values any](
	invariants []changeInvariant[Values], remembered map[Key]Values, key Key, current Values,
) error {
	before, checkedBefore := remembered[key]
	remembered[key] = current
	if !checkedBefore {
		return nil
	}
	for _, invariant := range invariants {
		if !invariant.holds(before, current) {
			return brokenInvariant(invariant.says, fmt.Sprintf("%+v has become %+v", before, current))
		}
	}
	return nil
}

func brokenInvariant(says, found string) error {
	return fmt.Errorf("the invariant %q is broken: %s", says, found)
}

var shardInvariants = []struct {
	says  string
	holds func(s *shard) bool
}{
	{"a shard has at least one partition, and its partitions are sorted by ID", func(s *shard) bool {
		sorted := stream.AllNeighbors(s.partitions, func(a, b *partition) bool { return a.ID.Compare(b.ID) < 0 })
		return sorted && len(s.partitions) > 0
	}},
	{"the panes of a shard are those of its partitions, in the same order", func(s *shard) bool {
		return slices.EqualFunc(s.panes, s.partitions, func(panes *windows.Panes, p *partition) bool {
			return panes == &p.Panes
		})
	}},
	{"committed-through is at most closed-through", func(s *shard) bool {
		return s.committedThrough <= s.closedThrough
	}},
	{"written-through is at most committed-through while all partitions are here", func(s *shard) bool {
		return !s.hasAllPartitions() || s.writtenThrough <= s.committedThrough
	}},
	{"hadAllPartitions is set while all partitions are here", func(s *shard) bool {
		return !s.hasAllPartitions() || s.hadAllPartitions
	}},
	{"no window closes before the shard has had all its partitions", func(s *shard) bool {
		return s.hadAllPartitions || s.closedThrough == s.committedThrough
	}},
	{"splitSince is a time exactly while the shard is split", func(s *shard) bool {
		return s.isSplit() == (s.splitSince != stream.None)
	}},
	{"all window sizes have the same partitions, with the same committed offsets", func(s *shard) bool {
		sameCommit := func(a, b *partition) bool { return a.ID == b.ID && a.offsets.committed == b.offsets.committed }
		return !slices.ContainsFunc(s.otherSizes, func(other *shard) bool {
			return !slices.EqualFunc(s.partitions, other.partitions, sameCommit)
		})
	}},
	{"a shard is blocked in all window sizes or in none", func(s *shard) bool {
		return !slices.ContainsFunc(s.otherSizes, func(other *shard) bool { return other.blocked != s.blocked })
	}},
}

var shardChangeInvariants = []changeInvariant[earlierShard]{
	{"committed-through never goes back", func(before, after earlierShard) bool {
		return before.committedThrough <= after.committedThrough
	}},
	{"hadAllPartitions stays set", func(before, after earlierShard) bool {
		return !before.hadAllPartitions || after.hadAllPartitions
	}},
}

var partitionInvariants = []struct {
	says  string
	holds func(size *Size, s *shard, p *partition) bool
}{
	// Offsets.

	{"replay_from is at most the committed offset and the applied one", func(_ *Size, _ *shard, p *partition) bool {
		return p.replay.fromOffset <= min(p.offsets.committed, p.offsets.applied)
	}},
	{"a bounded run neither reads nor commits beyond its bound", func(_ *Size, _ *shard, p *partition) bool {
		return !p.bounded() || max(p.reachedOffset(), p.offsets.committed) <= p.offsets.bound
	}},
	{"only a gate looks ahead", func(_ *Size, s *shard, p *partition) bool {
		return s.gate != nil || p.offsets.lookedAhead == 0
	}},
	{"a gate expects an offset from the applied to the reached one", func(_ *Size, s *shard, p *partition) bool {
		if s.gate == nil {
			return true
		}
		expected := s.gate.holds[p].nextOffset
		return p.offsets.applied <= expected && expected <= p.reachedOffset()
	}},
	{"a snapshot has only records that were applied", func(_ *Size, _ *shard, p *partition) bool {
		return p.snapshot.Offset <= p.offsets.applied
	}},
	{"a committed snapshot has only committed records", func(_ *Size, _ *shard, p *partition) bool {
		return p.snapshot.uncommitted || p.snapshot.Offset <= p.offsets.committed
	}},
	{"the minutes of the ticks rise", func(_ *Size, _ *shard, p *partition) bool {
		return stream.AllNeighbors(p.replay.ticks, func(a, b checkpoint.Tick) bool { return a.Minute < b.Minute })
	}},
	{"the offsets of the ticks do not fall", func(_ *Size, _ *shard, p *partition) bool {
		return stream.AllNeighbors(p.replay.ticks, func(a, b checkpoint.Tick) bool { return a.From <= b.From })
	}},

	// The last commit, and what waits for the next one.

	{"the last commit is at the committed offset", func(_ *Size, _ *shard, p *partition) bool {
		return p.lastCommit.offset == stream.None || p.lastCommit.offset == p.offsets.committed
	}},
	{"an own commit is not ahead of the shard's committed-through", func(_ *Size, s *shard, p *partition) bool {
		return !p.lastCommit.own || p.lastCommit.committedThrough <= s.committedThrough
	}},
	{"an own commit keeps no metadata", func(_ *Size, _ *shard, p *partition) bool {
		return !p.lastCommit.own || p.lastCommit.metadata == ""
	}},
	{"each offset that is applied but not committed is counted once", func(_ *Size, _ *shard, p *partition) bool {
		uncommittedOffsets := max(p.offsets.applied-p.offsets.committed, 0)
		return p.uncommitted.counts.Offsets() == uncommittedOffsets+p.uncommitted.counts.Early
	}},
	{"each dead letter is of a record that is read but not committed", func(_ *Size, _ *shard, p *partition) bool {
		return !slices.ContainsFunc(p.uncommitted.deadLetters, func(deadLetter stream.DeadLetter) bool {
			return deadLetter.Offset < p.offsets.committed || deadLetter.Offset >= p.reachedOffset()
		})
	}},

	// Event times.

	{"the watermark is at most the largest event time", func(_ *Size, _ *shard, p *partition) bool {
		return p.progress.watermark <= p.progress.largestTime
	}},
	{"skipped windows are final", func(_ *Size, s *shard, p *partition) bool {
		isLeadIn := s.plan.FollowsAcross && p.skipped.through <= s.leadInThrough
		return p.skipped.through <= s.committedThrough || isLeadIn
	}},
	{"only final windows wait for a revision", func(_ *Size, s *shard, p *partition) bool {
		return p.unrevised.all.Gap == Gap{} || p.unrevised.all.To <= s.committedThrough
	}},
	{"no window closes beyond a record that waits at the gate", func(_ *Size, s *shard, p *partition) bool {
		if s.gate == nil {
			return true
		}
		h := s.gate.holds[p]
		earliestWaiting := min(h.earliestWaiting, h.earliestRereading)
		return s.closedThrough <= max(s.committedThrough, earliestWaiting) // A record that waits can be late.
	}},

	// Clock times and durations.

	{"no clock time is after that of the last poll", func(size *Size, _ *shard, p *partition) bool {
		return max(p.idle.activeSince, p.progress.raisedAt, p.progress.caughtUpAt) <= size.now
	}},
	{"the usual delay is whole seconds, from 0 to longestDelay", func(_ *Size, _ *shard, p *partition) bool {
		delay := p.progress.usualDelay
		return delay%1e9 == 0 && 0 <= delay && delay <= longestDelay
	}},
	{"the age of history is 0, or whole seconds from longestDelay on", func(_ *Size, _ *shard, p *partition) bool {
		age := p.progress.historyAge
		return age == 0 || age%1e9 == 0 && age >= longestDelay
	}},
	{"the samples of times and delays stay within their sizes", func(_ *Size, _ *shard, p *partition) bool {
		return len(p.progress.backlogTimes.values) <= timeSampleSize && len(p.progress.delays.values) <= delaySampleSize
	}},

	// Fetching.

	{"only a partition with a commit is resumed", func(_ *Size, _ *shard, p *partition) bool {
		return !p.flow.resumed || p.lastCommit.offset != stream.None
	}},
	{"only a resumed partition is paused", func(_ *Size, _ *shard, p *partition) bool {
		return !p.flow.paused || p.flow.resumed
	}},
	{"allResumed is set only if every partition is resumed", func(_ *Size, s *shard, p *partition) bool {
		return !s.allResumed || p.flow.resumed
	}},
	{"anyPaused is set if align may have to resume a partition", func(size *Size, s *shard, p *partition) bool {
		callsAlign := !size.isRollup && !s.isHeld()
		return !callsAlign || !p.flow.paused || s.anyPaused
	}},
}

var partitionChangeInvariants = []changeInvariant[earlierPartition]{
	{"the committed offset never goes back", func(before, after earlierPartition) bool {
		return before.offsets.committed <= after.offsets.committed
	}},
	{"the applied offset never goes back", func(before, after earlierPartition) bool {
		return before.offsets.applied <= after.offsets.applied
	}},
	{"the offset up to which a gate has looked never goes back", func(before, after earlierPartition) bool {
		return before.offsets.lookedAhead <= after.offsets.lookedAhead
	}},
	{"the largest event time never goes back", func(before, after earlierPartition) bool {
		return before.largestTime <= after.largestTime
	}},
	{"the watermark never goes back", func(before, after earlierPartition) bool {
		return before.watermark <= after.watermark
	}},
	{"the time at which a partition was caught up never goes back", func(before, after earlierPartition) bool {
		return before.caughtUpAt <= after.caughtUpAt
	}},
	{"a partition stays resumed", func(before, after earlierPartition) bool {
		return !before.resumed || after.resumed
	}},
}

// describeShard lists the values that the invariants of a shard are about.
func describeShard(s *shard) string {
	text := fmt.Sprintf("writtenThrough %d, committedThrough %d, closedThrough %d, ",
		s.writtenThrough, s.committedThrough, s.closedThrough)
	text += fmt.Sprintf("%d partitions of which %d are assigned, hadAllPartitions %t, splitSince %d, ",
		s.partitionCount, s.assignedCount, s.hadAllPartitions, s.splitSince)
	text += fmt.Sprintf("allResumed %t, anyPaused %t, blocked %t", s.allResumed, s.anyPaused, s.blocked != nil)
	for _, p := range s.partitions {
		text += fmt.Sprintf(", %v committed at %d", p.ID, p.offsets.committed)
	}
	return text
}

// describePartition lists the values that the invariants of a partition are about.
func describePartition(p *partition) string {
	pr := &p.progress
	text := fmt.Sprintf("offsets %+v, replay from %d, ticks %+v, snapshot at %d, lastCommit %+v, ",
		p.offsets, p.replay.fromOffset, p.replay.ticks, p.snapshot.Offset, p.lastCommit)
	text += fmt.Sprintf("counts %+v, %d dead letters, flow %+v, skipped %+v, unrevised %+v, ",
		p.uncommitted.counts, len(p.uncommitted.deadLetters), p.flow, p.skipped, p.unrevised.all.Gap)
	text += fmt.Sprintf("largestTime %d, watermark %d, activeSince %d, raisedAt %d, caughtUpAt %d, ",
		pr.largestTime, pr.watermark, p.idle.activeSince, pr.raisedAt, pr.caughtUpAt)
	return text + fmt.Sprintf("usualDelay %d, historyAge %d", pr.usualDelay, pr.historyAge)
}
