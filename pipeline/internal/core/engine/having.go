package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file words the warning about having and top, which plan, eval and running pipelines share.

// UnknownNameWarnings returns a warning for each name in having or top.by that no field has given a result so far.
func UnknownNameWarnings(p *planner.Plan, leftOut stream.LeftOut) (found []finding.Finding) {
	for _, e := range planner.Open(p).ResultExpressions() {
		for _, unknown := range leftOut.Unknown {
			if !slices.ContainsFunc(e.Reads, func(r planner.ResultRead) bool { return r.Name == unknown.Name }) {
				continue
			}
			f := finding.New(finding.ResultNameUnknown, "The setting %s uses %s, but no field that has been seen so far "+
				"gives the results in %s a value with that name. This can leave out every result. Check the spelling, "+
				"and that the source's fields setting includes the field.", e.Path, unknown.Name, unknown.Sink)
			found = append(found, f.At(p.Spec, e.Path).Keyed(e.Path, unknown.Name))
		}
	}
	return found
}
