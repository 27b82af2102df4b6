package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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

func (j *Job) hasSessionWindows() bool { return j.Plan.Spec.Window.Kind() == spec.KindSessions }

// sessionRange returns a range that has all sessions which overlap the times [from, to). For sessions, the writeAfter
// and endTime of a range refer to the times at which they close. These are whole milliseconds, to which plan.Pane
// rounds down and plan.Ceil rounds up.
func (j *Job) sessionRange(from, to int64) windowRange {
	plan := planner.Open(j.Plan)
	gap := int64(j.Plan.Spec.Window.Session)

	// A session with a record at or after from closes at from+gap at the earliest.
	writeAfter := plan.Pane(from + gap - 1)
	// A session closes at most plan.Reach after it begins. So the range goes that far beyond to, and EarliestOpenStart
	// goes that far back to find the first records.
	return windowRange{
		startTime:  plan.EarliestOpenStart(writeAfter),
		writeAfter: writeAfter,
		endTime:    plan.Ceil(to + plan.Reach),
	}
}

// isRequested reports whether a computed result was asked for and is complete. Only a session can fail this test: it
// may begin after the request ends, or lack its first records. Sessions that end before the request are never computed.
func (j *Job) isRequested(r *stream.Result) bool {
	if !j.hasSessionWindows() {
		return true
	}
	return r.Start < Nanos(j.request.To) && !j.sessionMayBeIncomplete(r)
}

// sessionMayBeIncomplete reports whether retention may have removed the first records of a session. Removed records can
// be as recent as the incompleteThrough of the session's shard, so a session that begins within one gap of that time
// may really have begun with one of them. If nothing was removed, that time is None, the least int64, and the answer is
// false. rangesOf gives the range of that shard, or of all shards that an existing result may have come from.
func (j *Job) sessionMayBeIncomplete(r *stream.Result) bool {
	return slices.ContainsFunc(j.rangesOf(r), func(w *windowRange) bool { return r.Start < j.firstCompleteSession(w) })
}

func (j *Job) firstCompleteSession(w *windowRange) int64 {
	return w.incompleteThrough + int64(j.Plan.Spec.Window.Session)
}

// computesAllSessionsAround reports whether the job writes every session that could have a record of an existing result.
// Near the ends of the range it does not. If the gap has shrunk, a session from 11:40 to 12:05 may have fallen into
// pieces, of which a request from 12:00 writes only the last.
func (j *Job) computesAllSessionsAround(r *stream.Result) bool {
	reach := planner.Open(j.Plan).Reach // A session closes at most this long after it begins.
	isInRequest := r.Start >= Nanos(j.request.From) && r.End < Nanos(j.request.To)
	mayCloseLater := slices.ContainsFunc(j.rangesOf(r), func(w *windowRange) bool { return r.End+reach > min(w.endTime, w.committedThrough) })
	earliest := *r
	earliest.Start -= reach
	return isInRequest && !mayCloseLater && !j.sessionMayBeIncomplete(&earliest)
}

// sessionSections returns the optional parts of the checkpoint from which the engine starts on a range. They are empty
// unless the windows are sessions. Sessions decide by their own rules which records are late, and these settings let
// them take every record of the range, in whatever order it comes.
func (j *Job) sessionSections(windows *windowRange) checkpoint.Sections {
	var sections checkpoint.Sections
	if !j.hasSessionWindows() {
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
