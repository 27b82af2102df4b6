package audit

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file tells an extra result that no longer meets having from one whose records are gone.
//
// Say that a late record raises a total from 90 to 110, under having: total < 100. Withdrawing the stored 90 is safe. But it
// looks just the same if its records have expired or are rejected now. So the windows are computed once more without having,
// and the group has to have at least as many records as its extra result.

// extraResult is a stored result that the source does not yield.
type extraResult struct {
	*stream.Result
	unfound int64 // how many of its records no computed result has
}

// assessLeftover is for a stored result with some number of records, which the source does not yield.
func (s *size) assessLeftover(r *stream.Result, count int64, verdict Verdict) {
	if s.plan.Spec.Having == "" || verdict == Unchecked {
		s.assessLowerCount(r)
		return
	}
	id := r.ID()
	s.displaced[id] = append(s.displaced[id], &extraResult{Result: r, unfound: count})
}

// assessDisplaced looks for the records of the extra results.
func (s *size) assessDisplaced(ctx context.Context) error {
	if len(s.displaced) == 0 {
		return nil
	}
	err := s.dry.Repeat(ctx, nil, func(computed *stream.Result) {
		for _, extra := range s.displaced[computed.ID()] {
			if cluster.SharesShard(computed.Shard, extra.Shard) {
				extra.unfound -= computed.Count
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
