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
type stages []*running

// await waits until the pipelines have ended whose results m reads. Pipelines that read each
// other's results do not wait for each other. It returns a Stop if one of them has failed: windows
// would be closed without the results that it has not written.
func (s stages) await(ctx context.Context, m *running) error {
	for _, earlier := range s {
		if earlier == m || !follows(m.plan, earlier.plan) || s.leads(m, earlier, map[*running]bool{}) {
			continue
		}
		select {
		case <-earlier.done:
			if earlier.err != nil {
				return stream.Stopf("it was not started, because it reads the results of pipeline %s, which has failed", earlier.plan.Spec.Name)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// leads reports whether reader reads results of writer, directly or through others.
func (s stages) leads(writer, reader *running, seen map[*running]bool) bool {
	seen[reader] = true
	return slices.ContainsFunc(s, func(other *running) bool {
		return follows(reader.plan, other.plan) && (other == writer || !seen[other] && s.leads(writer, other, seen))
	})
}

// follows reports whether a plan names a topic that another one writes. A glob never matches one.
func follows(plan, other *planner.Plan) bool {
	return slices.ContainsFunc(planner.Open(plan).Named(), other.Writes)
}
