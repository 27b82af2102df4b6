package stages

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file keeps the marks of a partition until the second stage has read up to them.

// Mark says how far a first stage had come when a partition of its sink ended at an offset.
type Mark struct {
	Partition stream.Partition
	// Offset is the first offset of which the mark speaks: no result from here on is earlier than Reached.
	Offset int64
	Progress
	// At is the clock time of the View that the mark comes from.
	At int64
	// Lead is how far a result can be ahead of the clock, in ns. --close-open writes a window before its middle has come.
	Lead int64
	// HasOpenWindows says that the first stage holds records whose results are still to come.
	HasOpenWindows bool
	// Estimate says that the first stage cannot be followed, so that the watermark has to be estimated from the
	// records, as for any other topic. Offset and Progress then mean nothing.
	Estimate bool
	// History says which windows of the first stage are missing. It is nil if that is not known, as under Estimate. All
	// marks of one View and topic share it.
	History *History
	// MissesShards says that the first stage has shards of which the mark knows nothing, and whose results may therefore
	// come after their windows have closed.
	MissesShards bool
}

// maxWaiting limits the marks that a Track keeps for a second stage that lags for hours.
const maxWaiting = 2 * backlogMarks

// Track holds the marks of one partition. A partition whose Track is zero does not follow a first stage.
//
// For example, reading has come to offset 700, and these marks have arrived:
//
//	Offset   Reached
//	650      12:02:30    passed, so this is the watermark
//	900      12:03:30    waiting, because the results up to offset 899 may still be earlier
//
// The progress of a mark holds only from its offset on. Everything else that it says holds at once, and comes from the
// newest mark.
type Track struct {
	follows bool
	newest  Mark   // the mark with the largest At so far
	passed  Mark   // the last mark that reading has come to, with the largest Reached of all those marks
	waiting []Mark // the later marks, in the order in which they were added
}

// Follows reports whether the partition takes its watermark from marks.
func (t *Track) Follows() bool { return t.follows }

// Lead returns how far the partition's records can be ahead of the clock although no clock is wrong, in ns.
func (t *Track) Lead() int64 { return t.newest.Lead }

// History returns which windows of the first stage are missing, or nil if that is not known.
func (t *Track) History() *History { return t.newest.History }

// ExpectsNothing reports whether the first stage was idle at the newest mark, even if reading has not come to that.
func (t *Track) ExpectsNothing() bool { return t.newest.Idle() }

// MissesShards reports whether the partition's watermark may have passed results that a shard has yet to write.
func (t *Track) MissesShards() bool { return t.newest.MissesShards || t.passed.MissesShards }

// AwaitsResults reports whether the first stage has open windows, or results that reading has not come to.
func (t *Track) AwaitsResults() bool { return t.passed.HasOpenWindows || len(t.waiting) > 0 }

// Add adds a mark. It ignores one that a mark of a later View has overtaken on its way to the worker.
func (t *Track) Add(m Mark) {
	if t.follows && m.At < t.newest.At {
		return
	}
	if m.Estimate {
		*t = Track{newest: Mark{MissesShards: m.MissesShards}}
		return
	}
	if !t.follows {
		*t = Track{follows: true, passed: Mark{Progress: Busy(stream.None)}}
	}
	t.newest = m
	if len(t.waiting) == maxWaiting {
		// Dropping every other mark only makes the watermark rise in larger steps.
		for i := range maxWaiting / 2 {
			t.waiting[i] = t.waiting[2*i]
		}
		t.waiting = t.waiting[:maxWaiting/2]
	}
	t.waiting = append(t.waiting, m)
}

// Advance lets the marks take effect that reading has come to. readOffset is the offset of the next record to read.
func (t *Track) Advance(readOffset int64) {
	for len(t.waiting) > 0 && t.waiting[0].Offset <= readOffset {
		next := t.waiting[0]
		// A first stage can seem to go back, for example when an idle shard gets a record. What an earlier mark has promised
		// still holds then, unless that mark has overlooked shards.
		if !t.passed.MissesShards {
			next.Reached = max(next.Reached, t.passed.Reached)
		}
		next.Limit = max(next.Limit, next.Reached)
		t.passed = next
		t.waiting = t.waiting[1:]
	}
}

// Progress returns the progress of the partition. It is idle only if the first stage was idle at the last mark, and
// nothing is known to have been written since: no later mark waits, and no record was read beyond the mark.
func (t *Track) Progress(readOffset int64) Progress {
	if t.passed.Idle() && len(t.waiting) == 0 && readOffset == t.passed.Offset {
		return t.passed.Progress
	}
	return Busy(t.passed.Reached)
}
