package engine

import (
	"cmp"
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file has the state of one window size, and passes what a poll brings on to its shards.
//
// A shard is the set of partitions whose records are aggregated together. It is split while the consumer group has
// assigned only some of these partitions to this worker. Its windows wait for a commit up to the event time
// closed-through. A membership is one stay of the worker in the group. An error ends it, and the next one starts again
// from the committed offsets.

// ErrSplitShard ends a membership in which a shard has been split between workers for so long that no rebalance seems to
// correct it.
var ErrSplitShard = errors.New("partitions that have to be aggregated together were split between workers for too long")

// ErrEarly ends a membership in which records came before their partition was resumed, which means that the client has
// mixed up two assignments.
var ErrEarly = errors.New("a partition was reassigned while it was being read")

// splitLimit is how long a shard may be split before ErrSplitShard, in ns.
const splitLimit = int64(10e9)

// Size has a worker's shards for one window size, and all state that they do not share with other sizes.
type Size struct {
	*lastPoll // the clock time and the other readings of the last poll
	*common   // the plan, and the memory that the shards share
	ownership // the shards

	pending     pending       // what waits for a commit in all shards together
	cadence     cadence       // when the next commit is due
	offsetLimit offsetLimit   // how many bytes of offsets a commit may have
	builder     commitBuilder // the commit that is being made, or the last one
	snapshots   snapshots     // the upload of open windows that is under way

	// samplesAtCount is how many values the store had when those that only wait were last counted (samples.go).
	samplesAtCount int64
	// followedSinks has the sinks that second stages read. It is set only under --until-end (silentshards.go).
	followedSinks []string
	// unusedTopics and untiledSources are Fetch.Unused and Fetch.Untiled.
	unusedTopics, untiledSources []string
	// news waits for TakeStageNews.
	news StageNews
	// partialsListedAt is the clock time at which partial results were last listed, or None.
	partialsListedAt int64
	// finalUpdates is reused memory for the copies of a commit's results that go to the updates topic.
	finalUpdates []stream.Result

	totals map[stream.Partition]Counts // the outcomes of all offsets that this worker has committed
	losses Losses                      // the committed records that are in no result
	// newLosses has the part of losses that TakeLosses has not returned yet, by topic.
	newLosses map[string]*Losses
	// misses has the committed misses of lookups, until TakeMisses returns them.
	misses missList

	// eventError is the first error from restoring an assigned partition. Event.apply returns no error, so
	// applyFetch returns it later in the same step.
	eventError error
}

// common is what the shards of one size share.
type common struct {
	plan  *planner.Plan
	store *windows.Store // evaluates the spec's expressions, accumulates rows, and computes results
	// observer watches counters and gauges for signs of a wrong spec. It is nil unless the plan has such series.
	observer *serieschecks.Observer
	scratch  scratch       // reused memory for the batch that is being applied
	declared declaredSpans // the windows that the topic of window.from has declared
	// warningObserver is the function of ObserveWarnings, or nil.
	warningObserver func(warned.Range)
	// closeOpen makes a run under --until-end close the windows that are still open when everything has been read.
	closeOpen bool
	// scans says that records are scanned before they are read (scan.go).
	scans bool
	// pausesShards is set by PauseShards.
	pausesShards bool
	// memoryWait is the longest wait that the worker's memory allows, in ns, or noLimit (waiting.go).
	memoryWait int64
	// shortenings says, for each limit, how it has cut the wait short since TakeShortenings was last called.
	shortenings [waitLimits]Shortening
	// letterLimit is that of the last Fetch.
	letterLimit stream.LetterLimit
	// isRollup says that this is the size of a rollup, and not that of window.
	isRollup bool
	// rollups is how many rollups the pipeline has.
	rollups int
	// readsTables is set if the plan has lookups.
	readsTables bool
	// replayedMisses has the misses that replays have found, until TakeMisses returns them.
	replayedMisses missList
	// matchings says which tables have matched a row. Only the first size keeps track of that.
	matchings []*Matching
	// failures describes the rows that have failed source.expect.
	failures []*failure
	// witness is nil except in aggrun explain (witness.go).
	witness *witnessing
}

func newCommon(plan *planner.Plan, store *windows.Store) *common {
	return &common{
		plan:       plan,
		store:      store,
		memoryWait: noLimit,
		declared:   declaredSpans{committedThrough: stream.None},
	}
}

func newSize(plan *planner.Plan, poll *lastPoll, closeOpen bool) *Size {
	size := &Size{
		lastPoll:         poll,
		common:           newCommon(plan, windows.NewStore(plan)),
		ownership:        newOwnership(),
		cadence:          newCadence(),
		offsetLimit:      offsetLimit{bytes: plan.MaxOffsets},
		totals:           map[stream.Partition]Counts{},
		partialsListedAt: stream.None,
	}
	size.closeOpen = closeOpen
	return size
}

// Totals returns, for each partition, the outcomes of the committed offsets in this size.
func (size *Size) Totals() map[stream.Partition]Counts { return size.totals }

// Losses returns the counts of the committed records that are in no result of this size.
func (size *Size) Losses() *Losses { return &size.losses }

// applyFetch applies the finished snapshots, declared spans, end offsets and records that a poll has brought. The
// poll's changes of the assignment must have been applied before.
func (size *Size) applyFetch(fetch *Fetch) error {
	savedErr := size.takeSaved(fetch)
	spansErr := size.takeSpans(fetch.Spans)
	if err := cmp.Or(size.eventError, savedErr, spansErr); err != nil {
		return err
	}
	// A new end offset can raise the watermark of a partition, or show that it is idle, so windows may close.
	for id, end := range fetch.Ends {
		if s, p := size.find(id); p != nil {
			p.progress.noteEnd(end, p.reachedOffset())
			s.changed = true
		}
	}
	for _, record := range fetch.Withheld {
		if s, p := size.find(record.Partition); p != nil {
			p.progress.knownEnd = max(p.progress.knownEnd, record.At+1)
			p.progress.noteEnd(p.progress.latestEnd, p.reachedOffset())
			s.waitAgainFor(p)
			s.changed = true
		}
	}
	size.takeMarks(fetch.Marks)
	return size.applyBatches(fetch.Batches)
}

// applyBatches passes each batch to its shard.
func (size *Size) applyBatches(batches []stream.Batch) error {
	for i := range batches {
		b := &batches[i]
		s, p := size.find(b.Partition)
		if p == nil {
			continue // The partition was taken away after these records had been fetched.
		}
		// Records of a partition that was not resumed yet belong to an earlier assignment, or else an old request
		// has resumed the partition. In the second case the client is already past records that were never applied,
		// and only a new membership reads them again.
		if !p.flow.resumed {
			return ErrEarly
		}
		p.cutAtBound(b)  // Under --until-end, this drops the records that were written after the run started.
		s.changed = true // This makes closeWindows look at the shard.
		size.noteResults(s, p, b)
		// If another topic declares the windows, records are held back until their windows are known.
		if err := s.applyOrHold(p, b, size.now); err != nil {
			return err
		}
	}
	return nil
}

// closeWindows advances closed-through in the shards that have all their partitions, and counts what now waits for a
// commit. It returns ErrSplitShard if a shard has been split for too long.
func (size *Size) closeWindows() error {
	for _, s := range size.shards {
		// If nothing has come for a shard, its closed-through stays. The passing of time alone can only make an
		// answer about an end offset too old to trust. The partition then counts as active again, which closes nothing.
		if !s.changed {
			continue
		}
		if s.isSplit() {
			// A split shard closes no window. Its flag changed stays set, so that each step checks the time limit.
			s.pending = s.pendingWork()
			if s.splitSince == stream.None {
				s.splitSince = size.now
			} else if size.now-s.splitSince > splitLimit {
				return ErrSplitShard
			}
			continue
		}
		s.splitSince = stream.None
		// A shard that is not split still lacks the partitions whose last commits the client has not read yet.
		if s.hasAllPartitions() {
			s.hadAllPartitions = true
			s.shareLeadIn()
			s.checkTopics(size.now) // If a topic has left the shard, its final windows can no longer be revised.
			size.noteMissingResults(s)
			if s.paused == nil {
				s.closeWithinLimits(size.now)
			}
		}
		s.changed = false
		s.pending = s.pendingWork()
	}
	size.sumPending()
	size.closeSilentShards()
	return nil
}
