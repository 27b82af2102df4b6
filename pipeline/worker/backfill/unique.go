package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what deduplication (source.unique) needs in a backfill. The engine remembers each row for
// unique.within, and drops the rows that repeat one that it remembers.
//
// The first records of the windows may repeat earlier ones. So with a first window at 12:00 and a unique.within of
// 10 minutes, deduplication begins to read at 11:50. It also has to see all rows with their real event times, although
// a backfill changes the times of the rows that must not count.

// locateDedup finds the offsets at which deduplication starts in the partitions of one shard, ids, which are aggregated
// together.
func (l *locator) locateDedup(ids []stream.Partition, windows *windowRange) error {
	hasDedup := l.plan.LongestWithin() != 0 // That is the longest unique.within of any source, in nanoseconds.
	if !hasDedup || windows.isEmpty() {
		return nil
	}

	// startTime is the earliest event time that the windows need. maxLeadIn only keeps the time from overflowing.
	// history.First has the offsets from which on records can be as late as dedupFromTime.
	dedupFromTime := windows.startTime - min(l.plan.LongestWithin(), maxLeadIn)
	history, err := l.history(ids, dedupFromTime, l.task.Known.CompleteFrom)
	if err != nil {
		return err
	}
	for _, id := range ids {
		dedup := l.plan.UniqueOf(id.Topic)
		if dedup.Label == 0 {
			continue // The source of this topic has no unique, although another source has.
		}
		// Deduplication measures time in aligned blocks of offsets, so it starts at the beginning of a block if the log
		// still has that.
		startOffset := max(dedup.Align(history.First[id]), l.bounds[id].Start)
		l.found.partitions[id].dedupSection = checkpoint.DedupSection(dedup, startOffset)
		l.found.partitions[id].firstNeededOffset = min(l.found.partitions[id].firstNeededOffset, startOffset)
	}
	windows.dedupIncompleteThrough = history.IncompleteThrough

	// A request from the beginning of the logs asks only for what retention has left, so it gets no warning.
	mayLackEarlierRows := history.IncompleteThrough > dedupFromTime
	asksForWholeLog := l.task.request.From.IsZero()
	if mayLackEarlierRows && !asksForWholeLog {
		l.found.omitted.dedupIncomplete = true // This only leads to a warning, and the windows are computed all the same.
	}
	return nil
}

// keepOwnTimes copies the event times of a batch to b.OwnTimes, for deduplication and for the count of lookup misses.
// It must be called before b.Times is changed.
//
// A row that a later record replaces (stages.go) gets no time, so that deduplication does not remember it. Otherwise
// its replacement would be dropped as a duplicate, and neither would count.
func (p *scannedPartition) keepOwnTimes(b *stream.Batch) {
	b.OwnTimes = slices.Clone(b.Times)
	for row, offset := range b.Offsets {
		if p.replacedOffsets[offset] {
			b.OwnTimes[row] = stream.None
		}
	}
}
