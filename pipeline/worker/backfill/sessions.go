package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what differs for session windows. A session lasts from the first record of a group to the last one
// before a gap of window.session, and it closes at the end of that gap. Where a session lies is known only when it
// has been computed. So a backfill computes all sessions that could overlap the request, and writes those that do.
//
// For example, take a gap of 10 minutes and a request from 12:00 to 13:00. A session from 11:40 to 12:05 is written,
// and so is one from 12:50 to 13:20. One from 13:05 to 13:15 is computed, but not written.
//
// Times are event times in nanoseconds since the epoch.

func (c *coverage) hasSessionWindows() bool { return c.plan.Spec.Window.Kind() == spec.KindSessions }

// sessionRange returns a range that has all sessions which overlap the request. For sessions, the writeAfter
// and endTime of a range refer to the times at which they close. These are whole milliseconds, to which plan.Pane
// rounds down and plan.Ceil rounds up.
func (c *coverage) sessionRange() windowRange {
	gap := int64(c.plan.Spec.Window.Session)

	// A session with a record at or after c.from closes at c.from+gap at the earliest.
	writeAfter := c.plan.Pane(c.from + gap - 1)
	// A session closes at most plan.Reach after it begins. So the range goes that far beyond c.to, and EarliestOpenStart
	// goes that far back to find the first records.
	return windowRange{
		startTime:  c.plan.EarliestOpenStart(writeAfter),
		writeAfter: writeAfter,
		endTime:    c.plan.Ceil(c.to + c.plan.Reach),
	}
}

// isRequested reports whether a computed result was asked for and is complete. Only a session can fail this test: it
// may begin after the request ends, or lack its first records. Sessions that end before the request are never computed.
func (c *coverage) isRequested(r *stream.Result) bool {
	if !c.hasSessionWindows() {
		return true
	}
	return r.Start < c.to && !c.sessionMayBeIncomplete(r)
}

// sessionMayBeIncomplete reports whether retention may have removed the first records of a session. Removed records can
// be as recent as the incompleteThrough of the session's shard, so a session that begins within one gap of that time
// may really have begun with one of them. If nothing was removed, that time is None, the least int64, and the answer is
// false. anyRange looks at that shard, or at all shards that an existing result may have come from.
func (c *coverage) sessionMayBeIncomplete(r *stream.Result) bool {
	return c.anyRange(r, func(w *windowRange) bool { return r.Start < c.firstCompleteSession(w) })
}

// firstCompleteSession returns the time from which on a session of a shard has to begin to be complete.
func (c *coverage) firstCompleteSession(w *windowRange) int64 {
	return w.incompleteThrough + int64(c.plan.Spec.Window.Session)
}

// computesAllSessionsAround reports whether the run writes every session that could have a record of an existing result.
// Near the ends of the range it does not. If the gap has shrunk, a session from 11:40 to 12:05 may have fallen into
// pieces, of which a request from 12:00 writes only the last.
func (c *coverage) computesAllSessionsAround(r *stream.Result) bool {
	reach := c.plan.Reach // A session closes at most this long after it begins.
	isInRequest := r.Start >= c.from && r.End < c.to
	mayCloseLater := c.anyRange(r, func(w *windowRange) bool { return r.End+reach > min(w.endTime, w.committedThrough) })
	earliest := *r
	earliest.Start -= reach
	return isInRequest && !mayCloseLater && !c.sessionMayBeIncomplete(&earliest)
}

// sessionSections returns the optional parts of the checkpoint from which the engine starts on a range. They are empty
// unless the windows are sessions. Sessions decide by their own rules which records are late, and these settings let
// them take every record of the range, in whatever order it comes.
func (c *coverage) sessionSections(windows *windowRange) checkpoint.Sections {
	var sections checkpoint.Sections
	if !c.hasSessionWindows() {
		return sections
	}
	noRecordIsLate := checkpoint.Change{Floor: stream.None, Leeway: checkpoint.NoneLate}
	sections[checkpoint.SectionSessions] = checkpoint.Sessions{
		Horizon: windows.startTime,  // No session needs an earlier record.
		Bar:     stream.None,        // No record was late before the start.
		CatchUp: windows.writeAfter, // The records before this time are read for the first time, so they are not late.
		Changes: []checkpoint.Change{noRecordIsLate},
	}.Encode()
	return sections
}
