package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file gives the counters and gauges of a new shard their samples from before its first window.
//
// Like a backfill, the shard begins with a lead-in: windows that it computes only for the series state, and does not
// write. The lead-in is as long as one window or LeadIn.Least, whichever is longer. Take windows of 10 minutes and a
// start at 12:05. The first window to be written begins at 12:10, so the lead-in begins at 11:10:
//
//	Closed    11:10   the windows up to here are final, and their records are ignored
//	Skipped   12:10   the windows up to here get no result
//
// Only a lead-in has Skipped after Closed. Its windows close and are committed like any others, so it needs no more memory
// than they do, and continues after a restart. Times are event times in nanoseconds, and None is less than every real time.

// LeadIn says how far before a window its counters and gauges need samples. Both fields are durations.
type LeadIn struct {
	// Least is the shortest lead-in of a new shard. It is 0 if no function follows a series from window to window.
	Least int64
	// Reach is for how long after a sample the results of its series depend on it.
	Reach int64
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
	if lastLost < from { // The lead-in has all its records.
		lastLost = stream.None
	}

	// A series that is missing from the first window that is read passes for a new one, and counts its whole total. A window
	// that has lost records must not decide that, so the shard then does without a lead-in.
	if r.Carry.CountsFirstSamples && lastLost != stream.None {
		lastUnread := max(lastLost, firstStart-1)
		for i := range positions {
			r.warnBefore(&positions[i], stream.StartEstimated, leadIn.FirstClear(r.Windows, lastUnread))
		}
		return nil
	}

	for i := range positions {
		pos := &positions[i]
		pos.Offset = offsets[pos.Partition]
		pos.Checkpoint.Replay = pos.Offset
		pos.Checkpoint.Closed = r.EndOfLastStartedBefore(from)
		r.markLeadIn(pos)
		// Release 0.9.0 knows no lead-in. If it takes over, it writes these windows, which then carry a warning.
		r.warnBefore(pos, stream.WindowsUncertain, firstStart)
		r.warnBefore(pos, stream.StartEstimated, leadIn.FirstClear(r.Windows, lastLost))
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
	hasOnlyLeadInRows := k.Largest != stream.None && r.lastEndOf(k.Largest) <= k.Skipped
	return IsInLeadIn(&k) && hasOnlyLeadInRows && b.Start <= c.Offset
}

// IsInLeadIn reports whether some open windows of a checkpoint are computed only for the series state.
func IsInLeadIn(c *Checkpoint) bool { return c.Skipped > c.Closed }

// WritesAfter returns the time after which the windows end that the pipeline of a checkpoint has yet to write. That is its
// committed-through time, unless it is in a lead-in.
func WritesAfter(c *Checkpoint) int64 { return max(c.Closed, c.Skipped) }
