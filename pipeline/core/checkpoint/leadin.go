package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file gives the counters and gauges of a new shard their samples from before its first window.
//
// Like a backfill, the shard begins with a lead-in: windows that it computes only for the series state, and does not
// write. The lead-in is as long as one window or LeadIn.Least, whichever is longer. Take windows of 10 minutes and a
// start at 12:05. The first window to be written begins at 12:10, so the lead-in begins at 11:10:
//
//	CommittedThrough    11:10   the windows up to here are final, and their records are ignored
//	Skipped   12:10   the windows up to here get no result
//
// Only a lead-in has Skipped after CommittedThrough. Its windows close and are committed like any others, so it needs
// no more memory than they do, and continues after a restart. Times are event times in nanoseconds, and None is less
// than every real time.

// LeadIn says how far before a window its counters and gauges need samples.
type LeadIn struct {
	// Least is the shortest lead-in of a new shard. It is 0 if no function follows a series from window to window.
	Least int64
	// Reach is for how long after a sample the results of its series depend on it.
	Reach int64
	// CountsFirstSamples says that a counter can count from 0 if it appears after the first window that is read.
	CountsFirstSamples bool
}

// FirstClear returns the time from which on a window can begin without looking back to the event time lastLost. None
// stays None.
func (l LeadIn) FirstClear(w stream.Windows, lastLost int64) int64 {
	if lastLost == stream.None {
		return stream.None
	}
	lastLookingBack := max(w.LastEnd(w.Pane(lastLost)), stream.Plus(lastLost, l.Least))
	lastReached := stream.Plus(lastLost, l.Reach)
	return stream.Plus(min(lastLookingBack, lastReached), 1)
}

// Cut says what happens to a shard that lacks the records up to the event time lastLost, and whose first written window
// begins at firstStart. The windows that begin before firstClear need a warning, which is None if there are none.
//
// If isDropped is true, the shard has to do without its lead-in. A series that is missing from the first window that is read
// would pass for a new one and count its whole total, so a window that has lost records must not decide that.
func (l LeadIn) Cut(w stream.Windows, firstStart, lastLost int64) (firstClear int64, isDropped bool) {
	firstClear = l.FirstClear(w, lastLost)
	switch {
	case l.Least == 0 || firstClear <= firstStart:
		return stream.None, false
	case l.CountsFirstSamples:
		return l.FirstClear(w, max(lastLost, stream.Minus(firstStart, 1))), true
	}
	return firstClear, false
}

// RollbackWarning returns the warning of a lead-in that skips the windows up to some end. Release 0.9.0 knows no lead-in, and
// writes these windows if it takes over.
func RollbackWarning(w stream.Windows, skippedThrough int64) warned.Range {
	return warned.Before(stream.WindowsUncertain, w.EarliestOpenStart(skippedThrough))
}

// addLeadIn moves the positions of a new shard back to its lead-in. They all skip the same windows. If records of the
// lead-in may be gone, the windows that would look back to them carry start-estimated.
func (r Rules) addLeadIn(positions []Position, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	leadIn := r.Carry.LeadIn
	skippedThrough := positions[0].Checkpoint.Skipped
	if leadIn.Least == 0 || skippedThrough == stream.None {
		return nil
	}
	firstStart := r.EarliestOpenStart(skippedThrough)
	from := min(r.StartOf(firstStart), stream.Minus(firstStart, leadIn.Least))
	from = r.Pane(max(from, stream.Minus(firstStart, leadIn.Reach))) // No result depends on earlier samples.

	var partitions []stream.Partition
	for _, pos := range positions {
		partitions = append(partitions, pos.Partition)
	}
	offsets, err := r.searchEventTime(partitions, from, bounds, log)
	if err != nil {
		return err
	}
	for _, pos := range positions {
		offsets[pos.Partition] = min(offsets[pos.Partition], pos.Offset)
	}
	gaps := r.gapsBefore(partitions, offsets, from, o)
	if err := r.noteRecreated(gaps, bounds, o, log); err != nil {
		return err
	}
	lastLost, err := r.lastRemoved(gaps, bounds, o, log)
	if err != nil {
		return err
	}
	firstClear, isDropped := leadIn.Cut(r.Windows, firstStart, lastLost)
	for i := range positions {
		pos := &positions[i]
		r.warnBefore(pos, stream.StartEstimated, firstClear)
		if isDropped {
			continue
		}
		pos.Offset = offsets[pos.Partition]
		pos.Checkpoint.Replay = pos.Offset
		pos.Checkpoint.CommittedThrough = r.EndOfLastStartedBefore(from)
		r.markLeadIn(pos)
		pos.Checkpoint.Warn(RollbackWarning(r.Windows, skippedThrough), r.Windows)
	}
	return nil
}

// markLeadIn gives a position without a commit the section of a carry, which every checkpoint in a lead-in has.
func (r Rules) markLeadIn(pos *Position) {
	pos.Checkpoint.Sections[SectionCarry] = CarrySection(r.Carry.Mark, state.Pointer{}, stream.None)
}

// losesOnlyLeadIn reports whether a commit has read all records that its log has lost, and has no rows but those of a
// lead-in. Such a loss is no reason to stop, since it costs no window that would be written. The windows that lack records
// are skipped, and the series start over with a warning.
func (r Rules) losesOnlyLeadIn(c Committed, b Bounds) bool {
	k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // Unlike decodeCommit, this keeps the lead-in of a counter that is removed.
	return HasOnlyLeadInRows(r.Windows, &k) && b.Start <= c.Offset
}

// HasOnlyLeadInRows reports whether a checkpoint has had rows, and none of them belongs to a window that will be written.
func HasOnlyLeadInRows(w stream.Windows, k *Checkpoint) bool {
	return k.IsInLeadIn() && k.Largest != stream.None && w.LastEnd(w.Pane(k.Largest)) <= k.Skipped
}

// OwesResults reports whether the open windows of a commit have rows that will be written, which those of a lead-in will not.
func OwesResults(w stream.Windows, k *Checkpoint, offset int64) bool {
	return k.Replay < offset && !HasOnlyLeadInRows(w, k) // Replay is the first offset that an open window needs.
}

// IsInLeadIn reports whether some open windows of a checkpoint are computed only for the series state.
func (c *Checkpoint) IsInLeadIn() bool { return c.Skipped > c.CommittedThrough }

// WritesAfter returns the time after which the windows end that the pipeline of a checkpoint has yet to write. That is its
// committed-through time, unless it is in a lead-in.
func (c *Checkpoint) WritesAfter() int64 { return max(c.CommittedThrough, c.Skipped) }
