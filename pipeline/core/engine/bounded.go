package engine

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the rules of a bounded run: one under --until-end, a backfill, or one whose client has run out of
// records. Each partition then has a bound, which is the offset where it ended when the run started.
//
// What happens after that start must not change the results, and the run has to end instead of waiting. So it differs
// from a live run in these ways:
//
//   - Records at or after the bound are not applied.
//   - For watermarks, the clock stands still at the start (progress.go). A partition is idle as soon as it is at its
//     bound, so windows no longer wait for it, and silence closes no window (watermark.go). The last windows stay open
//     for the next run, unless closeOpen (--close-open) is set and they have results to write.
//   - Without a grace in the spec, a window stays open until the records that a scan has found for it are read (scan.go).
//   - At the end, all that waits is committed at once (cadence.go). Open windows are saved in a snapshot if retention
//     may delete their records (snapshotdue.go).
//   - A sink that still refuses results at the end stops the pipeline, and so does a paused shard (paused.go).
//
// A shard is the set of partitions whose records are aggregated together, and each window size (Size) has its own copy
// of it. A shard is blocked while its sink refuses results (blocked.go). A snapshot is a saved copy of a partition's
// open windows.

// bounded reports whether the partition has a bound.
func (p *partition) bounded() bool { return p.offsets.bound != stream.None }

// atBound reports whether the partition has a bound, and is read up to it.
func (p *partition) atBound() bool { return p.bounded() && p.reachedOffset() >= p.offsets.bound }

// bounded reports whether all partitions of the shard have a bound.
func (s *shard) bounded() bool {
	return !slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.bounded() })
}

// cutAtBound drops the records of a batch that were written after a bounded run started.
func (p *partition) cutAtBound(b *stream.Batch) {
	if p.bounded() && b.Next > p.offsets.bound {
		cutBatch(b, p.offsets.bound)
	}
}

// cutBatch drops the rows and the bad records of a batch that are at or after stopOffset. The other columns, such as
// Times, keep their length, so only len(b.Offsets) says how many rows the batch has.
func cutBatch(b *stream.Batch, stopOffset int64) {
	rows, _ := slices.BinarySearch(b.Offsets, stopOffset)
	b.Offsets = b.Offsets[:rows]
	for i := range b.Bad {
		if b.Bad[i].FirstOffset() >= stopOffset {
			b.Bad = b.Bad[:i]
			break
		}
	}
	b.Next = min(b.Next, stopOffset) // Next is the offset after the batch.
}

// closeOpenWindows is called when all partitions of the shard are at their bounds. Under --close-open, it closes the
// windows that are still open. A lead-in has no result to write, so closing it would only make its remaining samples late.
func (s *shard) closeOpenWindows() {
	if s.closeOpen && !s.hasClockAhead() && !s.hasOnlyLeadInRows() {
		// lastOpenEnd is the end of the last window that is not committed yet, or None if there is no such window. None
		// changes nothing, because it is less than every time, and closeThrough never moves closed-through back.
		s.closeThrough(s.lastOpenEnd())
	}
}

// hasClockAhead reports whether a record has an event time more than 5 s after the start of a bounded run, which shows that
// its producer's clock is ahead. Other producers may still write into the open windows, and the next run would find their
// records late. The result of a first stage shows no such thing, because its time is the middle of its window.
func (s *shard) hasClockAhead() bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool {
		startedAt := p.progress.latestEnd.Asked // A bounded run asks for the end offset only at its start.
		return !p.marks.Follows() && checkpoint.Ahead(p.progress.largestTime, startedAt)
	})
}

// HasClockAhead reports whether a producer's clock keeps --close-open from closing the windows of any shard.
func (w *Worker) HasClockAhead() bool { return w.anyShard((*shard).hasClockAhead) }

// Read reports whether, under --until-end, this member has read and applied everything that was there at the start,
// except in blocked shards.
func (w *Worker) Read() bool { return w.firstSize().allRead() }

// allRead reports whether the worker has received its assignment, and each shard of the size is either read up to its
// bounds or blocked in a bounded run.
func (size *Size) allRead() bool { return size.joined() && size.pending.allRead }

// Finished reports whether, under --until-end, everything is read and committed, and no snapshot is left to write. The
// worker's owner calls Step until then.
//
// No worker is finished while a shard moves between members. The old owner may have committed all offsets, and lost the
// shard before it wrote the partial results. The group's commits do not show that, so both the old and the new owner
// would leave, and nobody would write these results.
func (w *Worker) Finished() bool {
	if w.firstSize().shardMoving || len(w.firstSize().released) > 0 {
		return false
	}
	if !w.Read() || slices.ContainsFunc(w.sizes, (*Size).awaitsSnapshot) {
		return false
	}
	return !w.anyShard(func(s *shard) bool { return !s.finished() })
}

// finished reports whether all that the shard has read is committed, together with its results, including the partial
// results of open windows. A blocked or paused shard is never finished.
func (s *shard) finished() bool { return s.allCommitted() && !s.isHeld() && !s.owesPartials() }

// allCommitted reports whether all that the shard has read is committed, with the results of its closed windows.
func (s *shard) allCommitted() bool {
	if results, _ := s.kind.waiting(); results > 0 { // These are the results of closed windows.
		return false
	}
	for _, p := range s.partitions {
		neverCommitted := p.lastCommit.offset == stream.None
		offsetDiffers := p.offsets.committed != p.offsets.applied
		// A snapshot is uncommitted if it has been written, but no commit points to it yet.
		hasMoreToCommit := len(p.uncommitted.deadLetters) > 0 || p.snapshot.uncommitted
		if neverCommitted || offsetDiffers || hasMoreToCommit {
			return false
		}
	}
	return true
}

// onlyBlockedLeft reports whether a bounded run has nothing left to do but the work of blocked shards.
func (w *Worker) onlyBlockedLeft(size *Size) bool {
	return size.allRead() && !w.anyShard(func(s *shard) bool { return s.blocked == nil && !s.finished() })
}

// OnlyPausedLeft reports whether a bounded run has paused shards, and has finished all others that are not blocked. Such
// a run never finishes, so this is the time for its revision runs.
func (w *Worker) OnlyPausedLeft() bool {
	return len(w.firstSize().released) > 0 && w.onlyBlockedLeft(w.firstSize())
}

// owesRevision reports whether a shard needs a revision run, or has yet to commit that one has ended.
func (s *shard) owesRevision() bool {
	owesCommit := slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.lastCommit.own })
	return s.needsRevision() || owesCommit && s.readyToCommit() && !s.isHeld()
}

// stopIfOnlyBlockedLeft ends a bounded run with an error when everything else is done, and each blocked shard has been
// refused once more since then. Paused shards count as blocked ones that get no last try, and wait for the revisions
// of the others.
//
// It runs after a poll and before the commits, so that it knows the latest assignment. While a commit waits, other
// members may give up shards that this worker then has to process.
func (w *Worker) stopIfOnlyBlockedLeft(size *Size) error {
	if size.pending.blockedShards+len(size.released) == 0 || !w.onlyBlockedLeft(size) {
		return nil
	}
	var problems []string
	var causes []any
	for _, paused := range w.releasedShards() {
		if !paused.bounded || slices.ContainsFunc(w.sizes, (*Size).awaitsSnapshot) || w.anyShard((*shard).owesRevision) {
			return nil
		}
		problems = append(problems, "results for "+paused.stopped.Shard+": "+paused.stopped.Reason)
		causes = append(causes, paused.cause)
	}
	for _, s := range size.shards {
		if s.blocked == nil {
			continue
		}
		// retryBlocked gives each shard that last try, later in the step.
		if !s.blocked.hadLastTry {
			return nil
		}
		// refusedShard is the copy of the shard, in this or another size, whose results were refused.
		problems = append(problems, "results for "+s.blocked.refusedShard.name+": "+s.blocked.reason)
	}
	stop := stream.Stopf("%s. Everything else is committed and no record is lost, so fix this and run the pipeline again",
		strings.Join(problems, "; "))
	return advice.Attach(stop, advice.In(causes...)) // This keeps the settings that a cause recommends.
}
