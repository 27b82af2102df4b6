package backfill

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what differs for sessions. Where one lies is known only when it is computed. So a backfill
// computes all that could overlap the request, and writes those that do.

func (j *Job) hasSessionWindows() bool { return j.Plan.Spec.Window.Kind() == spec.KindSessions }

// sessionRange returns the span in which the sessions close that overlap [from, to).
func (j *Job) sessionRange(from, to int64) windowRange {
	plan := planner.Open(j.Plan)
	after := plan.Pane(from + int64(j.Plan.Spec.Window.Session) - 1)
	return windowRange{startTime: plan.Undecided(after), writeAfter: after, endTime: plan.Ceil(to + plan.Reach)}
}

// isRequested reports whether a result is one of those that were asked for, and is whole.
func (j *Job) isRequested(r *stream.Result) bool {
	return !j.hasSessionWindows() || r.Start < boundedNanos(j.request.To) && !j.sessionMayBeIncomplete(r)
}

// sessionMayBeIncomplete reports whether retention may have removed the first records of a session.
func (j *Job) sessionMayBeIncomplete(r *stream.Result) bool {
	return r.Start < j.incompleteThrough+int64(j.Plan.Spec.Window.Session)
}

// sessionSections lets sessions take every record of a span, in whatever order.
func (j *Job) sessionSections(s *windowRange) (all checkpoint.Sections) {
	if j.hasSessionWindows() {
		all[checkpoint.SectionSessions] = checkpoint.Sessions{
			Horizon: s.startTime, Bar: stream.None, CatchUp: s.writeAfter, Changes: []checkpoint.Change{{Floor: stream.None, Leeway: checkpoint.NoneLate}},
		}.Encode()
	}
	return all
}
