package localrun

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file tries having and top. An alert usually leaves out every recent result, but a trial needs the values to find
// formulas that have changed or are always null. So a plan with these settings is tried both without and with them.

// withAllResults returns a copy of a plan without having and top. Its results keep the field of top.rank, without a value.
func withAllResults(plan *planner.Plan) *planner.Plan {
	return plan.With(func(size *planner.Plan) {
		size.Having = nil
		size.TopBy = nil
	})
}

// countLeftOut sets o.LeftOut, adds the warnings about having and top, and shows the results that remain.
func (o *Outcome) countLeftOut(ctx context.Context, plan *planner.Plan, in Input) error {
	if !plan.LeavesOutResults() {
		return nil
	}
	batches, err := decode(ctx, in)
	if err != nil {
		return err
	}
	var leftOut stream.LeftOut
	_, err = drive(plan, in.Now.UnixNano(), batches, func(c *engine.Commit) {
		addLeftOut(&leftOut, c)
		in.show(ctx, c.Results)
	})
	o.LeftOut = leftOut.Results
	o.Symptoms = append(o.Symptoms, engine.UnusableNameWarnings(plan, leftOut)...)
	return err
}

// addLeftOut adds what a commit has left out to a total. The shortest windows know the most about unusable names.
func addLeftOut(total *stream.LeftOut, c *engine.Commit) {
	total.Results += c.LeftOut.Results
	if !c.Rollup {
		total.Unusable = c.LeftOut.Unusable
	}
}

// UnknownNames stands in for a trial if there are schemas but no records. It takes the names of the values in all
// sinks, and warns of the other names that having and top.by use.
func UnknownNames(plan *planner.Plan, known []string) []finding.Finding {
	var leftOut stream.LeftOut
	for _, e := range plan.ResultExpressions() {
		for i, read := range e.Reads {
			if read.Part == planner.PartOperation && !read.Guarded && !slices.Contains(known, read.Name) {
				leftOut.Unusable = append(leftOut.Unusable, stream.UnusableName{Setting: e.Path, Read: i})
			}
		}
	}
	return engine.UnusableNameWarnings(plan, leftOut)
}
