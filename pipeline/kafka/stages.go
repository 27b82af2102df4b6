package kafka

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file runs pipelines under --until-end that read the results of others. Each begins when those
// others have ended, so that it finds their results.

// stages are the pipelines of a Run.
type stages struct {
	plans []*planner.Plan
	ended []chan struct{} // by plan; closed at its end
	errs  []error         // by plan; set before its end
}

func newStages(plans []*planner.Plan) *stages {
	s := &stages{plans: plans, errs: make([]error, len(plans))}
	for range plans {
		s.ended = append(s.ended, make(chan struct{}))
	}
	return s
}

// await waits until the pipelines have ended whose results plan i reads. Pipelines that read each
// other's results do not wait for each other. It returns a Stop if one of them has failed: windows
// would be closed without the results that it has not written.
func (s *stages) await(ctx context.Context, i int) error {
	for j := range s.plans {
		if j == i || !follows(s.plans[i], s.plans[j]) || s.leads(i, j, map[int]bool{}) {
			continue
		}
		select {
		case <-s.ended[j]:
			if s.errs[j] != nil {
				return stream.Stopf("it was not started, because it reads the results of pipeline %s, which has failed", s.plans[j].Spec.Name)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// leads reports whether plan j reads results of plan i, directly or through others.
func (s *stages) leads(i, j int, seen map[int]bool) bool {
	seen[j] = true
	for k := range s.plans {
		if follows(s.plans[j], s.plans[k]) && (k == i || !seen[k] && s.leads(i, k, seen)) {
			return true
		}
	}
	return false
}

// follows reports whether a plan names a topic that another one writes. A glob never matches one.
func follows(plan, other *planner.Plan) bool {
	return slices.ContainsFunc(planner.Open(plan).Named(), other.Writes)
}
