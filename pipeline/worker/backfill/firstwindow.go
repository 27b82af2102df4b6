package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the first complete window of each truncated log. Only an estimate says that this window is complete,
// so a backfill with --overwrite does not lower its counts (package decision).
//
// For example, a busy log seems to be complete from 10:00, and its first record from then on has the time 10:02. The
// hour from 10:00 is then its first complete window. If the log is quiet, and that record has the time 13:30, it is the
// hour from 13:00.
//
// A shard is the set of partitions that are aggregated together. The scan is the first reading of the source. Times are
// nanoseconds since the epoch.

// watchesFirstWindows reports whether the run has to know the first complete window of a truncated log. With
// --complete-from, the user has said where the logs are complete, so there is no estimate to distrust.
func (l *locator) watchesFirstWindows() bool {
	return l.task.traits.replaces && l.task.Known.CompleteFrom == nil
}

// watchFirstWindows prepares the scan of a shard to find the first complete window of each truncated log. ids are the
// shard's partitions, and scanFrom has the offsets at which their scan begins.
func (l *locator) watchFirstWindows(ids []stream.Partition, windows *windowRange, scanFrom map[stream.Partition]int64) error {
	isTruncated := func(id stream.Partition) bool { return l.bounds[id].Start > 0 } // Start is the log's first offset.
	if !l.watchesFirstWindows() || !slices.ContainsFunc(ids, isTruncated) {
		return nil
	}

	// The history from the time 0 is that of the entire logs.
	entire, err := l.history(ids, 0, nil)
	if err != nil || entire.IncompleteThrough == stream.None {
		return err
	}
	completeFromTime := l.plan.EarliestOpenStart(entire.IncompleteThrough)

	// complete.First has the offsets from which on records can be of a complete window.
	complete, err := l.history(ids, completeFromTime, nil)
	windows.firstWindowTimes = map[stream.Partition]int64{}
	for _, id := range ids {
		// If the first complete window begins before the scan does, it is not among the requested windows.
		scanReachesWindow := scanFrom[id] <= complete.First[id]
		if isTruncated(id) && scanReachesWindow {
			l.found.partitions[id].watchFromTime = &completeFromTime
			windows.firstWindowTimes[id] = farthestTime
		}
	}
	return err
}

// noteFirstWindow looks in the next scanned rows of a watched partition for the first one that lies in a complete
// window. That row's window is the first complete one in which the log has records. Once it is found, the watch ends.
// now is the clock time at which the scan began.
func (p *scannedPartition) noteFirstWindow(b *stream.Batch, now int64) {
	if p.watchFromTime == nil {
		return
	}
	// A row that is ahead of the clock has a wrong time, and says nothing about where the log begins.
	row := slices.IndexFunc(b.Times, func(t int64) bool { return t >= *p.watchFromTime && t <= now })
	if row < 0 {
		return
	}
	p.windows.firstWindowTimes[b.Partition] = b.Times[row]
	p.watchFromTime = nil
}

// isInFirstWindow reports whether a result belongs to the first complete window of a truncated log. It compares with
// Closes rather than End, because the End of a session is the time of its last record.
func (c *coverage) isInFirstWindow(r *stream.Result) bool {
	return c.anyFirstWindowTime(r, func(t int64) bool { return r.Start <= t && t < r.Closes() })
}

// isInOrBeforeFirstWindow reports whether a result's window begins by the first record that a truncated log has in a
// complete window. If the estimate is wrong, all records of such a result may have been removed.
func (c *coverage) isInOrBeforeFirstWindow(r *stream.Result) bool {
	return c.anyFirstWindowTime(r, func(t int64) bool { return r.Start <= t })
}

// anyFirstWindowTime reports whether, in the shard of a result, the first record that some truncated log has in a
// complete window has a time that matches.
func (c *coverage) anyFirstWindowTime(r *stream.Result, matches func(eventTime int64) bool) bool {
	for _, windows := range c.rangesOf(r) {
		for _, t := range windows.firstWindowTimes {
			if matches(t) {
				return true
			}
		}
	}
	return false
}
