package audit

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file tells an extra result that late records have displaced from one whose records are gone.
//
// A late record can push a result out of top or having, and can join or extend a session. Withdrawing such a result is safe.
// But it looks just the same if its records have expired or are rejected now. So the windows are computed once more, without
// having and top, and the records of each extra result have to be found in the results of its key that take its place.

type keyInSink struct{ sink, key string }

// extraResult is a stored result that the source does not yield.
type extraResult struct {
	*stream.Result
	unfound int64 // how many of its records no computed result has
}

// assessLeftover is for a stored result with some number of records, which the source does not yield.
func (s *size) assessLeftover(r *stream.Result, count int64, willBeWithdrawn bool) {
	mayBeDisplaced := s.plan.LeavesOutResults() || s.plan.Spec.Window.Kind() == spec.KindSessions
	if !mayBeDisplaced {
		s.assessLowerCount(r)
		return
	}
	if !willBeWithdrawn {
		s.addRisk(r, keepsDisplaced, "")
	}
	id := keyInSink{r.Sink, r.Key}
	s.displaced[id] = append(s.displaced[id], &extraResult{Result: r, unfound: count})
}

func (s *size) assessDisplaced(ctx context.Context) error {
	if len(s.displaced) == 0 {
		return nil
	}
	err := s.dry.Repeat(ctx, nil, func(computed *stream.Result) {
		left := computed.Count // A session may have joined several, which are in the order of their times.
		for _, extra := range s.displaced[keyInSink{computed.Sink, computed.Key}] {
			if s.takesPlaceOf(computed, extra.Result) {
				found := min(left, extra.unfound)
				extra.unfound -= found
				left -= found
			}
		}
	})
	for _, extras := range s.displaced {
		for _, extra := range extras {
			if extra.unfound > 0 {
				s.assessLowerCount(extra.Result)
			}
		}
	}
	return err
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
