package kafka

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file orders the pipelines of a run with --until-end. A pipeline that reads the results of others starts only
// when those have finished, so that it finds all their results.

// stages lists the pipelines of one call of Run, some of which may read the results of others.
type stages []*running

// await waits until the pipelines whose results m reads have ended. Pipelines that read each other's results do not
// wait for each other. await returns a Stop if an upstream pipeline has failed, because m would otherwise close its
// windows without the results that are still missing.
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

// follows reports whether plan names a source topic that other writes. Only exact names count, because a glob never
// matches a topic that a pipeline writes.
func follows(plan, other *planner.Plan) bool {
	return slices.ContainsFunc(planner.Open(plan).Named(), other.Writes)
}
