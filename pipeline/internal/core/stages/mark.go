package stages

import "github.com/aggrun/aggrun/pipeline/internal/core/stream"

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
}

// maxWaiting limits the marks that a Track keeps for a second stage that lags for hours.
const maxWaiting = 2 * backlogMarks

// Track holds the marks of one partition. A partition whose Track is zero does not follow a first stage.
type Track struct {
	follows bool
	newest  int64  // the largest At so far
	lead    int64  // the Lead of the newest mark
	passed  Mark   // the last mark that reading has come to, with the largest Reached of all those marks
	waiting []Mark // the later marks, in the order in which they were added
}

// Follows reports whether the partition takes its watermark from marks.
func (t *Track) Follows() bool { return t.follows }

// Lead returns how far the partition's records can be ahead of the clock although no clock is wrong, in ns.
func (t *Track) Lead() int64 { return t.lead }

// AwaitsResults reports whether the first stage has open windows, or results that reading has not come to.
func (t *Track) AwaitsResults() bool { return t.passed.HasOpenWindows || len(t.waiting) > 0 }

// Add adds a mark. It ignores one that a mark of a later View has overtaken on its way to the worker.
func (t *Track) Add(m Mark) {
	if t.follows && m.At < t.newest {
		return
	}
	if m.Estimate {
		*t = Track{}
		return
	}
	if !t.follows {
		*t = Track{follows: true, passed: Mark{Progress: Busy(stream.None)}}
	}
	t.newest = m.At
	t.lead = m.Lead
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
		next.Reached = max(next.Reached, t.passed.Reached)
		next.Limit = max(next.Limit, next.Reached)
		t.passed = next
		t.waiting = t.waiting[1:]
	}
}

// Progress returns the progress of the partition. It is idle only if the first stage was idle at the last mark, and
// nothing is known to have been written since.
func (t *Track) Progress(readOffset int64) Progress {
	if t.passed.Idle() && len(t.waiting) == 0 && readOffset == t.passed.Offset {
		return t.passed.Progress
	}
	return Busy(t.passed.Reached)
}
