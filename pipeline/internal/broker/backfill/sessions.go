package backfill

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what differs for sessions. Where one lies is known only when it is computed. So a backfill
// computes all that could overlap the request, and writes those that do.

func (j *Job) ofSessions() bool { return j.Plan.Spec.Window.Kind() == spec.KindSessions }

// sessionsIn returns the span in which the sessions close that overlap [from, to).
func (j *Job) sessionsIn(from, to int64) span {
	plan := planner.Open(j.Plan)
	after := plan.Pane(from + int64(j.Plan.Spec.Window.Session) - 1)
	return span{start: plan.Undecided(after), after: after, end: plan.Ceil(to + plan.Reach)}
}

// asked reports whether a result is one of those that were asked for, and is whole.
func (j *Job) asked(r *stream.Result) bool {
	return !j.ofSessions() || r.Start < nanoseconds(j.request.To) && !j.mayLack(r)
}

// mayLack reports whether retention may have removed the first records of a session.
func (j *Job) mayLack(r *stream.Result) bool {
	return r.Start < j.lacking+int64(j.Plan.Spec.Window.Session)
}

// sections lets sessions take every record of a span, in whatever order.
func (j *Job) sections(s *span) (all checkpoint.Sections) {
	if j.ofSessions() {
		all[checkpoint.SectionSessions] = checkpoint.Sessions{
			Horizon: s.start, Bar: stream.None, CatchUp: s.after, Changes: []checkpoint.Change{{Floor: stream.None, Leeway: checkpoint.NoneLate}},
		}.Encode()
	}
	return all
}
