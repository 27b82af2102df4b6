package preflight

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file warns of slices, which are pipelines that share the groups of a topic by hash, if their results together
// differ from those of a single pipeline. A spec can also use hash to take a sample on purpose, so a worker only logs them.

// sliceWarnings returns the warnings about a pipeline whose where depends on hash. loaded has all pipelines of its spec.
func sliceWarnings(plan *planner.Plan, loaded []*planner.Plan) (found []finding.Finding) {
	var first planner.Slicing // of the first source that follows the groups
	isSlice := false
	for i, source := range plan.Spec.Sources {
		slicing := plan.SlicingOf(i)
		isSlice = isSlice || slicing.Hashes
		at := source.Path + ".where"
		switch {
		case !slicing.Hashes:
		case slicing.Splitting != "":
			f := finding.New(finding.SliceSplitsGroups, "The records of one group can differ in %s, so this pipeline gets "+
				"only some of them, and each slice writes its own partial result for the group. Unless you want a sample "+
				"of the records, %s.", slicing.Splitting, sliceCure(plan, slicing))
			found = append(found, f.At(plan.Spec, at).Keyed(at, slicing.Splitting))
		case !first.Hashes:
			first = slicing
		case plan.OneSink() && !slices.Contains(plan.Spec.GroupBy, "$topic") && !slices.Equal(first.Basis, slicing.Basis):
			f := finding.New(finding.SliceSplitsGroups, "This source is sliced by %s, but an earlier one by %s, so a group "+
				"with records in both can get a partial result in two slices. Hash the same values in every source.",
				strings.Join(slicing.Basis, ", "), strings.Join(first.Basis, ", "))
			found = append(found, f.At(plan.Spec, at))
		}
	}
	if isSlice && plan.TopBy != nil && !plan.SlicesKeepRankings() && !isRankedAgain(plan, loaded) {
		f := finding.New(finding.TopInSlice, "The setting top ranks only the groups of this slice, so the slices together "+
			"write more than the top %d of %s.", plan.Spec.Top.N, rankingAndCure(plan))
		found = append(found, f.At(plan.Spec, "top").Keyed())
	}
	return found
}

// rankingAndCure names what top is meant to rank, and says how to get that ranking from slices.
func rankingAndCure(p *planner.Plan) string {
	const secondStage = "a second stage that reads the sinks of all slices and applies top again"
	per := strings.Join(p.Spec.Top.Per, " and ")
	if per == "" {
		return "all groups. Add " + secondStage
	}
	return "each " + per + ". Hash only values from " + per + " in every source, or add " + secondStage
}

// sliceCure says what to hash instead.
func sliceCure(p *planner.Plan, slicing planner.Slicing) string {
	switch {
	case slicing.Whole != "":
		return "use " + slicing.Whole + " in every slice"
	case len(p.Spec.GroupBy) == 0:
		return "add the hashed fields to group_by, or use a single pipeline"
	case len(p.Spec.Without) > 0:
		return "hash entries of " + strings.Join(p.Spec.GroupBy, " or ") + " other than " + strings.Join(p.Spec.Without, " and ")
	}
	return "hash only values from " + strings.Join(p.Spec.GroupBy, " or ")
}

// isRankedAgain reports whether a second stage applies top to the results of a slice. The winners of all groups are
// among those of the slices, so that is right.
func isRankedAgain(slice *planner.Plan, loaded []*planner.Plan) bool {
	return slices.ContainsFunc(loaded, func(reader *planner.Plan) bool {
		return reader.TopBy != nil && slices.ContainsFunc(reader.Exact(), slice.WritesResults)
	})
}
