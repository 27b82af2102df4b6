package audit

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file tells an extra result that late records have displaced from one whose records are gone.
//
// A late record can push a result out of top or having, and can join or extend a session. Withdrawing such a result is safe.
// But it looks just the same if its records have expired or are rejected now. So the windows are computed once more, without
// having and top, and the records of each extra result have to be found in the results of its key that take its place.
// A displaced result that is not withdrawn stays beside these, so a repair needs a review wherever that can happen.

type keyInSink struct{ sink, key string }

// extraResult is a stored result that the source does not yield.
type extraResult struct {
	*stream.Result
	unfound int64 // how many of its records no computed result has
}

// displaces reports whether a late record can make a result of a plan give way to another, or to none.
func displaces(plan planner.Opened) bool {
	return plan.LeavesOutResults() || plan.Spec.Window.Kind() == spec.KindSessions
}

// assessLeftover is for a stored result with some number of records, which the source does not yield.
func (s *size) assessLeftover(r *stream.Result, count int64, verdict auditapi.Verdict) {
	if !displaces(s.plan) {
		s.assessLowerCount(r)
		return
	}
	if verdict == auditapi.Unchecked {
		s.addRisk(r, keepsDisplaced, "")
	}
	id := keyInSink{r.Sink, r.Key}
	s.displaced[id] = append(s.displaced[id], &extraResult{Result: r, unfound: count})
}

// assessDisplaced looks for the records of the extra results. It also notes the sessions that a repair would write without an
// audit, if they close before it runs.
func (s *size) assessDisplaced(ctx context.Context) (err error) {
	needsRepair := false
	for _, k := range s.sinks {
		needsRepair = needsRepair || len(k.needed.wrong) > 0
	}
	switch {
	case needsRepair && s.plan.Spec.Window.Kind() == spec.KindSessions:
		noteOpen := func(sink string, times engine.Gap) { s.sinks[sink].needed.addRisk(hasOpenSession, times, "") }
		err = s.dry.RepeatSessions(ctx, s.findDisplacedIn, noteOpen)
	case len(s.displaced) > 0:
		err = s.dry.Repeat(ctx, nil, s.findDisplacedIn)
	}
	for _, extras := range s.displaced {
		for _, extra := range extras {
			if extra.unfound > 0 {
				s.assessLowerCount(extra.Result)
			}
		}
	}
	return err
}

// findDisplacedIn credits the records of a computed result to the extra results whose place it takes.
func (s *size) findDisplacedIn(computed *stream.Result) {
	left := computed.Count // A session may have joined several, which are in the order of their times.
	for _, extra := range s.displaced[keyInSink{computed.Sink, computed.Key}] {
		if s.takesPlaceOf(computed, extra.Result) {
			found := min(left, extra.unfound)
			extra.unfound -= found
			left -= found
		}
	}
}

// takesPlaceOf reports whether a computed result would have records of a stored one with the same key.
func (s *size) takesPlaceOf(computed, stored *stream.Result) bool {
	isThere := stream.IDOf(computed) == stream.IDOf(stored)
	if s.plan.Spec.Window.Kind() == spec.KindSessions {
		const rounding = int64(time.Millisecond) // of stored bounds
		isThere = computed.Start <= stored.End+rounding && stored.Start <= computed.End+rounding
	}
	return isThere && cluster.SharesShard(computed.Shard, stored.Shard)
}
